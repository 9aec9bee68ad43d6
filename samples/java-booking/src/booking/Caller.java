package booking;

import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import seatgrid.v1.InventoryGrpc;
import seatgrid.v1.InventoryGrpc.InventoryBlockingStub;
import seatgrid.v1.Types.Code;
import seatgrid.v1.Types.Problem;

/** Sends requests with safe retries. Any node forwards to the leader, so it needs no routing. */
public final class Caller implements AutoCloseable {
  private static final Metadata.Key<Problem> PROBLEM =
      Metadata.Key.of(
          "seatgrid-problem-bin", ProtoUtils.metadataMarshaller(Problem.getDefaultInstance()));
  private static final Metadata.Key<String> RESENT =
      Metadata.Key.of("seatgrid-resent", Metadata.ASCII_STRING_MARSHALLER);

  private static final long ATTEMPT_TIMEOUT_MS = 2_000;
  private static final long MAX_BACKOFF_MS = 1_000;

  private final List<ManagedChannel> channels;
  private final Duration deadline;
  /** The index of the node that is tried first. */
  private volatile int preferred;

  /** Takes addresses such as {@code 127.0.0.1:7001}, and the time for a call with its retries. */
  public Caller(List<String> endpoints, Duration deadline) {
    this.channels = endpoints.stream().map(Caller::connect).toList();
    this.deadline = deadline;
  }

  private static ManagedChannel connect(String endpoint) {
    String address = endpoint.strip().replaceFirst("^http://", "");
    if (address.contains("://")) {
      throw new IllegalArgumentException(endpoint + ": this example connects without TLS");
    }
    return ManagedChannelBuilder.forTarget("dns:///" + address).usePlaintext().build();
  }

  /** Every attempt sends the same request, and so the same id: it executes at most once. */
  public <Q, R> R call(BiFunction<InventoryBlockingStub, Q, R> method, Q request)
      throws Failure.Refused, Failure.Invalid, Failure.Unknown, InterruptedException {
    return send(method, request, true);
  }

  /** A read changes nothing, so its refusal holds even after a lost attempt. */
  public <Q, R> R read(BiFunction<InventoryBlockingStub, Q, R> method, Q request)
      throws Failure.Refused, Failure.Invalid, Failure.Unknown, InterruptedException {
    return send(method, request, false);
  }

  private <Q, R> R send(BiFunction<InventoryBlockingStub, Q, R> method, Q request, boolean isCommand)
      throws Failure.Refused, Failure.Invalid, Failure.Unknown, InterruptedException {
    long end = System.nanoTime() + deadline.toNanos();
    boolean hasLostAttempt = false;
    for (long backoffMs = 25; ; backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS)) {
      int node = preferred;
      try {
        return method.apply(stub(node), request);
      } catch (StatusRuntimeException error) {
        Problem problem = problemOf(error);
        boolean isRefused = isRefusal(problem.getCodeValue());
        if (isRefused || isInvalid(error.getStatus(), problem)) {
          // A lost attempt can still arrive. Only a final refusal says that it will not execute.
          boolean isFinal = problem.getIsFinal() || problem.getReplayed();
          if (hasLostAttempt && !isFinal) {
            throw new Failure.Unknown(error);
          }
          if (isRefused) {
            throw new Failure.Refused(problem);
          }
          throw new Failure.Invalid(error.getMessage(), error);
        }
        if (isCommand && mayHaveBeenSent(problem)) {
          hasLostAttempt = true;
        }
        long jitteredMs = ThreadLocalRandom.current().nextLong(backoffMs / 2, backoffMs);
        long pauseMs = Math.max(jitteredMs, problem.getRetryAfterMs());
        long leftMs = TimeUnit.NANOSECONDS.toMillis(end - System.nanoTime());
        if (!isTransient(error.getStatus(), problem) || pauseMs >= leftMs) {
          throw new Failure.Unknown(error);
        }
        System.err.println("retrying after " + error.getStatus().getCode());
        preferred = (node + 1) % channels.size();
        Thread.sleep(pauseMs);
      }
    }
  }

  private InventoryBlockingStub stub(int node) {
    // The marker makes the cluster store a refusal, so that a delayed earlier attempt cannot be
    // granted after it. Even a first attempt may repeat one from before a crash, so all have it.
    Metadata headers = new Metadata();
    headers.put(RESENT, "1");
    return InventoryGrpc.newBlockingStub(channels.get(node))
        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
        .withDeadlineAfter(ATTEMPT_TIMEOUT_MS, TimeUnit.MILLISECONDS);
  }

  /** Timeouts and broken connections have no problem, which reads as {@code CODE_UNSPECIFIED}. */
  private static Problem problemOf(StatusRuntimeException error) {
    Problem problem = error.getTrailers() == null ? null : error.getTrailers().get(PROBLEM);
    return problem == null ? Problem.getDefaultInstance() : problem;
  }

  /** Without a problem, gRPC does not tell a broken connection from one that never opened. */
  private static boolean mayHaveBeenSent(Problem problem) {
    return switch (problem.getCode()) {
      case CODE_UNSPECIFIED, CODE_UNKNOWN_OUTCOME, CODE_DEADLINE_EXCEEDED -> true;
      default -> false;
    };
  }

  /** The ranges include the codes that newer nodes may add. */
  private static boolean isRefusal(int code) {
    return (code >= 1 && code <= 39) || (code >= 51 && code <= 59) || (code >= 100 && code <= 499);
  }

  private static boolean isInvalid(Status status, Problem problem) {
    return switch (status.getCode()) {
      case INVALID_ARGUMENT, NOT_FOUND, PERMISSION_DENIED, UNAUTHENTICATED, UNIMPLEMENTED -> true;
      default -> problem.getCode() == Code.CODE_QUOTA_EXCEEDED;
    };
  }

  private static boolean isTransient(Status status, Problem problem) {
    return switch (status.getCode()) {
      case UNAVAILABLE, DEADLINE_EXCEEDED -> true;
      default -> problem.getCode() == Code.CODE_OVERLOADED;
    };
  }

  @Override
  public void close() {
    channels.forEach(ManagedChannel::shutdownNow);
  }
}
