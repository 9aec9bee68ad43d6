//! Replaces `edge/` in a build without the edge, where `seatgrid dev` runs only the nodes.

use proto::ids::TripId;

use super::Args;
use super::banner::Banner;
use crate::base::failure::Failure;
use crate::base::features;
use crate::context::Context;

pub(super) enum Edge {}

impl Edge {
    pub(super) fn listen(args: &Args) -> Result<Option<Self>, Failure> {
        args.http_port.map_or(Ok(None), |_| Err(features::missing("--http-port", "gateway")))
    }

    pub(super) async fn serve(
        self,
        _: &Context,
        _: &Args,
        _: &[TripId],
        _: Banner,
    ) -> Result<(), Failure> {
        match self {}
    }
}
