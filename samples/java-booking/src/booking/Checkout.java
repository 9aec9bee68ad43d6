package booking;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;
import seatgrid.v1.InventoryGrpc.InventoryBlockingStub;
import seatgrid.v1.InventoryOuterClass.BeginPaymentRequest;
import seatgrid.v1.InventoryOuterClass.ConfirmRequest;
import seatgrid.v1.InventoryOuterClass.GetHoldRequest;
import seatgrid.v1.InventoryOuterClass.HoldRequest;
import seatgrid.v1.InventoryOuterClass.HoldState;
import seatgrid.v1.InventoryOuterClass.ReleaseRequest;
import seatgrid.v1.Types.Code;
import seatgrid.v1.Types.Problem;

/**
 * Holds seats, takes the payment and confirms. All ids derive from the order number, so buying the
 * same order again, after a crash or an unknown outcome, continues where it stopped.
 */
public final class Checkout {
  /** Both methods must be idempotent per order. */
  public interface Payments {
    /** Returns false if the payment was declined. */
    boolean charge(String order);

    /** Does nothing unless the order was charged. */
    void refund(String order);
  }

  private final Caller caller;
  private final Payments payments;

  public Checkout(Caller caller, Payments payments) {
    this.caller = caller;
    this.payments = payments;
  }

  /** Returns the seats for the ticket, or none if the payment was declined. */
  public List<String> buy(String order, String trip, List<String> seats)
      throws Failure.Refused, Failure.Invalid, Failure.Unknown, InterruptedException {
    ByteString holdId = idOf(order);
    var lookup = GetHoldRequest.newBuilder().setTripId(trip).setHoldId(holdId).build();
    var hold = HoldRequest.newBuilder().setTripId(trip).setHoldId(holdId).addAllSeats(seats);
    try {
      var held = caller.call(InventoryBlockingStub::hold, hold.setReference(order).build());
      // A replay repeats the first result. Only `state` tells what has happened since.
      if (held.getState() != HoldState.HOLD_STATE_CONFIRMED) {
        requireActive(held.getState());
        if (!payAndConfirm(order, trip, holdId)) {
          return List.of();
        }
      }
    } catch (Failure.Refused refusal) {
      // The id belongs to a request with other seats, whose payment must stay.
      if (refusal.code() == Code.CODE_ID_REUSED) {
        throw refusal;
      }
      // The order may be paid and booked. A restored cluster tells that only once it is reopened.
      if (refusal.code() == Code.CODE_CLUSTER_CLOSED) {
        throw new Failure.Unknown(refusal);
      }
      // A concurrent attempt has booked the order.
      if (refusal.code() != Code.CODE_HOLD_CONFIRMED) {
        payments.refund(order);
        throw refusal;
      }
    }
    // A vehicle swap may have moved the booking, so the ticket gets the present seats.
    var booking = caller.read(InventoryBlockingStub::getHold, lookup);
    requireActive(booking.getState());
    return booking.getSeatsList();
  }

  private boolean payAndConfirm(String order, String trip, ByteString holdId)
      throws Failure.Refused, Failure.Invalid, Failure.Unknown, InterruptedException {
    // Without a command id, the cluster derives one from the request, so equal requests are retries.
    var begin = BeginPaymentRequest.newBuilder().setTripId(trip).setHoldId(holdId).build();
    requireActive(caller.call(InventoryBlockingStub::beginPayment, begin).getState());
    if (!payments.charge(order)) {
      var release = ReleaseRequest.newBuilder().setTripId(trip).setHoldId(holdId).build();
      caller.call(InventoryBlockingStub::release, release);
      return false;
    }
    var confirm = ConfirmRequest.newBuilder().setTripId(trip).setHoldId(holdId).build();
    requireActive(caller.call(InventoryBlockingStub::confirm, confirm).getState());
    return true;
  }

  /** Turns the successful replay for a hold that has since ended into a refusal. */
  private static void requireActive(HoldState state) throws Failure.Refused {
    Code code =
        switch (state) {
          case HOLD_STATE_HELD, HOLD_STATE_PAYING, HOLD_STATE_CONFIRMED -> null;
          case HOLD_STATE_EXPIRED -> Code.CODE_HOLD_EXPIRED;
          case HOLD_STATE_RELEASED -> Code.CODE_HOLD_RELEASED;
          case HOLD_STATE_CANCELLED -> Code.CODE_HOLD_CANCELLED;
          default -> Code.CODE_UNKNOWN_HOLD;
        };
    if (code != null) {
      var problem = Problem.newBuilder().setCode(code).setMessage("the order's hold has ended");
      throw new Failure.Refused(problem.build());
    }
  }

  private static ByteString idOf(String order) {
    UUID id = UUID.nameUUIDFromBytes(("java-booking/" + order).getBytes(StandardCharsets.UTF_8));
    ByteBuffer bytes = ByteBuffer.allocate(16);
    bytes.putLong(id.getMostSignificantBits()).putLong(id.getLeastSignificantBits());
    return ByteString.copyFrom(bytes.array());
  }
}
