//! Lets the client of the peer protocol use a simulated link in place of a connection.

use std::sync::Arc;
use std::task::{Context, Poll};

use futures::FutureExt;
use futures::future::BoxFuture;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};
use tonic::transport::Channel;
use tower::BoxError;

/// A link in memory from one node to another.
pub trait SimulatedLink: Send + Sync {
    /// Carries a call to the other node, and its answer back.
    fn call(&self, request: Request<Body>) -> BoxFuture<'static, Result<Response<Body>, BoxError>>;
}

/// What carries the calls to a peer.
#[derive(Clone)]
pub enum Wire {
    /// A connection.
    Grpc(Channel),
    /// A link of the simulation.
    Simulated(Arc<dyn SimulatedLink>),
}

impl From<Channel> for Wire {
    fn from(channel: Channel) -> Self {
        Self::Grpc(channel)
    }
}

impl tower::Service<Request<Body>> for Wire {
    type Response = Response<Body>;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Response<Body>, BoxError>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        match self {
            Self::Grpc(channel) => channel.poll_ready(context).map_err(Into::into),
            Self::Simulated(_) => Poll::Ready(Ok(())),
        }
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        match self {
            Self::Grpc(channel) => {
                let calling = channel.call(request);
                async move { Ok(calling.await?) }.boxed()
            }
            Self::Simulated(link) => link.call(request),
        }
    }
}
