package booking;

import java.time.Duration;
import java.util.List;
import java.util.Scanner;

/** Buys seats from the command line. */
public final class Main {
  private Main() {}

  /** Asks on the terminal, where a real service calls its payment provider. */
  private static final class Terminal implements Checkout.Payments {
    private boolean charged;

    @Override
    public boolean charge(String order) {
      System.out.println("pay for " + order + "? [y/n]");
      Scanner input = new Scanner(System.in);
      charged = input.hasNext() && input.next().equals("y");
      return charged;
    }

    @Override
    public void refund(String order) {
      if (charged) {
        System.out.println("refunded " + order);
        charged = false;
      }
    }
  }

  public static void main(String[] args) throws InterruptedException {
    System.exit(run(List.of(args)));
  }

  private static int run(List<String> args) throws InterruptedException {
    if (args.size() < 3) {
      System.err.println("usage: run ORDER TRIP SEAT...");
      return 2;
    }
    String endpoints = System.getenv().getOrDefault("SEATGRID_ENDPOINTS", "127.0.0.1:7001");
    try (Caller caller = new Caller(List.of(endpoints.split(",")), Duration.ofMinutes(2))) {
      Checkout checkout = new Checkout(caller, new Terminal());
      List<String> seats = checkout.buy(args.get(0), args.get(1), args.subList(2, args.size()));
      System.out.println(seats.isEmpty() ? "released" : "booked " + String.join(" ", seats));
      return seats.isEmpty() ? 1 : 0;
    } catch (Failure.Refused refusal) {
      System.out.println("refused: " + refusal.code() + ": " + refusal.getMessage());
      if (refusal.problem().getAlternativesCount() > 0) {
        System.out.println("try " + String.join(" ", refusal.problem().getAlternativesList()));
      }
      return 1;
    } catch (Failure.Invalid | IllegalArgumentException error) {
      System.err.println("error: " + error.getMessage());
      return 2;
    } catch (Failure.Unknown error) {
      System.err.println("outcome unknown; buy the same order again: " + error.getMessage());
      return 3;
    }
  }
}
