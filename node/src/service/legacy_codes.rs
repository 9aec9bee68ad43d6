//! Replaces the refusal codes that the SDKs of 0.1.0 would report as internal errors.

use proto::pb::{Code, Problem};

/// The nearest refusal of the first release, with the same message and details.
pub(super) fn downgrade(mut problem: Problem) -> Problem {
    let code = match problem.code() {
        Code::SelectionRule => Code::NotAdjacent,
        Code::ClassClosed => Code::InsufficientStock,
        Code::NotSupported | Code::UnknownClass => Code::InvalidArgument,
        _ => return problem,
    };
    problem.set_code(code);
    problem
}
