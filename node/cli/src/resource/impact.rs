//! Says whom a write hurts before it is made, and asks on a terminal. The nodes decide that, in a dry run.

use muster_client::{ApiCall, ClientError};
use muster_model::ObjectKind;
use muster_types::ProblemReason;
use muster_types::writes::{CAN_HURT, Told};
use serde::de::DeserializeOwned;

use crate::requests::{tell, warn};
use crate::resource::consent::{Consent, Review};
use crate::{CliError, Context};

/// Whether nodes may have to say something about a change of this resource.
pub fn can_hurt(resource: &str) -> bool {
    let kind = resource.parse::<ObjectKind>();
    kind.is_ok_and(|kind| CAN_HURT.contains(&kind))
}

/// The answer of a dry run. `None` if it is refused: then the write itself has the last word.
pub async fn preview<A: DeserializeOwned, B, Q>(
    context: &Context,
    dry_run: ApiCall<A, B, Q>,
) -> Result<Option<A>, CliError> {
    match context.client.ask(dry_run).await {
        Ok(answer) => Ok(Some(answer)),
        // The probe of the write could miss that server: dnsmasq answers nobody for some seconds after this one.
        Err(error) if error.reason() == Some(ProblemReason::OtherDhcpServer) => Err(error.into()),
        Err(ClientError::Problem { status, .. }) if status < 500 => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// What was said before a write.
#[derive(Default)]
pub struct Said(Vec<String>);

impl Said {
    /// Prints these warnings, and asks on a terminal if there are any.
    pub fn now(consent: Consent, warnings: Vec<String>) -> Result<Self, CliError> {
        let review = Review {
            warnings,
            ..Review::default()
        };
        if consent.asks() {
            consent.ask(&review)?;
        } else {
            warn(&review.warnings);
        }
        Ok(Self(review.warnings))
    }

    /// As [`Said::now`], with whom the write of one object would hurt.
    pub async fn before(
        context: &Context,
        consent: Consent,
        resource: &str,
        write: &ApiCall,
    ) -> Result<Self, CliError> {
        // A user who is deleted may leave claims behind.
        if !can_hurt(resource) && resource != ObjectKind::User.plural() {
            return Ok(Self::default());
        }
        let answer = preview(context, write.clone().rehearsed()).await?;
        Self::now(consent, answer.unwrap_or_default().hurts)
    }

    /// Prints the other warnings of the answer to the write.
    pub fn tell_rest(&self, told: &Told) {
        let mut rest = told.clone();
        if let Some(warnings) = &mut rest.warnings {
            warnings.retain(|it| !self.0.contains(it));
        }
        tell(&rest);
    }
}
