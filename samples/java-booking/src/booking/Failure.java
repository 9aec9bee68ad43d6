package booking;

import seatgrid.v1.Types.Code;
import seatgrid.v1.Types.Problem;

/** A call that did not succeed. The subclass tells whether it executed. */
public abstract sealed class Failure extends Exception {
  private static final long serialVersionUID = 1;

  private Failure(String message, Throwable cause) {
    super(message, cause);
  }

  /** The cluster said no. The problem has the code, the blocking seats and free alternatives. */
  public static final class Refused extends Failure {
    private static final long serialVersionUID = 1;
    private final Problem problem;

    Refused(Problem problem) {
      super(problem.getMessage(), null);
      this.problem = problem;
    }

    /** {@code UNRECOGNIZED} for a refusal that is newer than the generated code. */
    public Code code() {
      return problem.getCode();
    }

    public Problem problem() {
      return problem;
    }
  }

  /** The request or the credentials are wrong, so repeating the call does not help. */
  public static final class Invalid extends Failure {
    private static final long serialVersionUID = 1;

    Invalid(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /** The command may have executed. Repeat it with the same id; do not treat it as refused. */
  public static final class Unknown extends Failure {
    private static final long serialVersionUID = 1;

    Unknown(Throwable cause) {
      super(cause.getMessage(), cause);
    }
  }
}
