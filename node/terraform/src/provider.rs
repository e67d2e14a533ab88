//! The calls of the protocol. Each reads its request, asks a resource, and turns an error into a diagnostic.

use std::cell::OnceCell;

use muster_client::ApiClient;
use tokio_util::sync::CancellationToken;

use crate::change::{Applied, ResourceChange, ResourcePlan, ResourceState};
use crate::instance::{self, Instances};
use crate::object::Objects;
use crate::protocol::{
    ApplyAnswer, AttributeStep, Capabilities, ChangeRequest, ConfigureAnswer, ConfigureRequest,
    DataRequest, Diagnostic, Empty, Encoded, ImportAnswer, ImportRequest, Imported, Path,
    PlanAnswer, ReadAnswer, ReadRequest, Schemas, UpgradeRequest,
};
use crate::schema;
use crate::site::{self, Connect, Login};
use crate::value::Value;

const INSTANCE: &str = "muster_instance";

fn type_name(objects: &Objects) -> String {
    format!("muster_{}", objects.kind.singular())
}

/// The provider, for one run of OpenTofu.
pub struct Provider {
    connect: Connect,
    /// Empty while the login is not known.
    client: OnceCell<ApiClient>,
    /// Cancelled by Ctrl-C.
    stopped: CancellationToken,
    instances: Instances,
    kinds: [Objects; Objects::KINDS.len()],
}

impl Provider {
    /// A provider that has no login yet.
    pub fn new(connect: Connect) -> Self {
        let stopped = CancellationToken::new();
        Self {
            connect,
            client: OnceCell::new(),
            instances: Instances::new(stopped.clone()),
            stopped,
            kinds: Objects::KINDS.map(Objects::of),
        }
    }

    fn client(&self) -> Result<&ApiClient, String> {
        let unknown = "the block `provider` has values that are not known yet; apply what they come from first, with -target";
        self.client.get().ok_or_else(|| unknown.to_owned())
    }

    fn objects(&self, name: &str) -> Result<&Objects, String> {
        let found = self.kinds.iter().find(|it| type_name(it) == name);
        found.ok_or_else(|| format!("this provider has no `{name}`"))
    }

    /// Ends a read at Ctrl-C. Writes go on, because the state needs their answers.
    async fn unless_stopped<T>(
        &self,
        read: impl Future<Output = Result<T, String>>,
    ) -> Result<T, String> {
        let result = self.stopped.run_until_cancelled(read).await;
        result.unwrap_or_else(|| Err("interrupted".to_owned()))
    }

    /// `GetProviderSchema`.
    pub fn schemas(&self) -> Schemas {
        let mut all = Schemas {
            provider: Some(schema::message(&site::attributes())),
            capabilities: Some(Capabilities { plan_destroy: true }),
            ..Schemas::default()
        };
        all.resources.insert(
            INSTANCE.to_owned(),
            schema::message(&instance::attributes()),
        );
        for objects in &self.kinds {
            all.resources
                .insert(type_name(objects), schema::message(&objects.attributes));
            all.data_sources.insert(
                type_name(objects),
                schema::message(&objects.data_attributes()),
            );
        }
        all
    }

    /// `ConfigureProvider`.
    pub fn configure(&self, request: &ConfigureRequest) -> ConfigureAnswer {
        let error = self.log_in(request).err();
        let diagnostics = error.map(|why| Diagnostic::error("Cannot log in to Muster", why));
        ConfigureAnswer {
            diagnostics: Vec::from_iter(diagnostics),
        }
    }

    fn log_in(&self, request: &ConfigureRequest) -> Result<(), String> {
        let config = Value::decode(request.config.as_ref())?;
        // The current context must not stand in for an unknown endpoint: it may be that of another site.
        if !config.is_known() {
            return Ok(());
        }
        let login: Option<Login> = serde_json::from_value(config.json())
            .map_err(|_| "endpoints: must be a list of URLs, without null".to_owned())?;
        let client = (self.connect)(&login.unwrap_or_default())?;
        self.client
            .set(client)
            .map_err(|_| "the provider has a login already".to_owned())
    }

    /// `StopProvider`.
    pub fn stop(&self) -> Empty {
        self.stopped.cancel();
        Empty {}
    }

    /// `ReadResource`.
    pub async fn read(&self, request: ReadRequest) -> ReadAnswer {
        match self.unless_stopped(self.refreshed(&request)).await {
            Ok(kept) => ReadAnswer {
                state: Some(kept.state.encode()),
                private: kept.private,
                diagnostics: Vec::new(),
            },
            Err(why) => ReadAnswer {
                state: request.state,
                private: request.private,
                diagnostics: vec![Diagnostic::error("Cannot read from Muster", why)],
            },
        }
    }

    async fn refreshed(&self, request: &ReadRequest) -> Result<ResourceState, String> {
        let kept = ResourceState {
            state: Value::decode(request.state.as_ref())?,
            private: request.private.clone(),
        };
        match request.type_name.as_str() {
            INSTANCE => instance::read(self.client()?, &kept.state).await,
            name => self.objects(name)?.read(self.client()?, &kept).await,
        }
    }

    /// `ReadDataSource`.
    pub async fn read_data(&self, request: DataRequest) -> ReadAnswer {
        let mut answer = ReadAnswer::default();
        match self.unless_stopped(self.looked_up(&request)).await {
            Ok(state) => answer.state = Some(state.encode()),
            Err(why) => answer
                .diagnostics
                .push(Diagnostic::error("Cannot read from Muster", why)),
        }
        answer
    }

    async fn looked_up(&self, request: &DataRequest) -> Result<Value, String> {
        let config = Value::decode(request.config.as_ref())?;
        let objects = self.objects(&request.type_name)?;
        objects.look_up(self.client()?, &config).await
    }

    /// `ImportResourceState`.
    pub async fn import(&self, request: ImportRequest) -> ImportAnswer {
        let mut answer = ImportAnswer::default();
        match self.unless_stopped(self.imported(&request)).await {
            Ok(kept) => answer.imported.push(Imported {
                type_name: request.type_name,
                state: Some(kept.state.encode()),
                private: kept.private,
            }),
            Err(why) => answer
                .diagnostics
                .push(Diagnostic::error("Cannot import from Muster", why)),
        }
        answer
    }

    async fn imported(&self, request: &ImportRequest) -> Result<ResourceState, String> {
        match request.type_name.as_str() {
            INSTANCE => instance::import(self.client()?, &request.id).await,
            name => {
                self.objects(name)?
                    .import(self.client()?, &request.id)
                    .await
            }
        }
    }

    /// `PlanResourceChange`.
    pub async fn plan(&self, request: ChangeRequest) -> PlanAnswer {
        let path = |name: &str| Path {
            steps: vec![AttributeStep {
                name: name.to_owned(),
            }],
        };
        match self.unless_stopped(self.planned(&request)).await {
            Ok(plan) => PlanAnswer {
                planned: Some(plan.state.encode()),
                requires_replace: plan.replaced_by.into_iter().map(path).collect(),
                private: match request.type_name == INSTANCE {
                    true => instance::private_data(&plan.state),
                    false => request.private,
                },
                diagnostics: plan
                    .erasure
                    .into_iter()
                    .chain(plan.warnings.into_iter().map(Diagnostic::warning))
                    .collect(),
            },
            Err(why) => PlanAnswer {
                diagnostics: vec![Diagnostic::error("Cannot plan this resource", why)],
                ..PlanAnswer::default()
            },
        }
    }

    async fn planned(&self, request: &ChangeRequest) -> Result<ResourcePlan, String> {
        let ResourceChange { prior, config, .. } = change(request)?;
        let client = self.client.get();
        let mut plan = match request.type_name.as_str() {
            _ if config.is_null() => ResourcePlan::new(&prior.state, Value::Null, &[]),
            INSTANCE => self.instances.plan(client, &prior, &config).await?,
            name => self.objects(name)?.plan(client, &prior, &config).await,
        };
        if request.type_name != INSTANCE && plan.state != prior.state {
            self.instances.note_changed_object();
        }
        let destroys = config.is_null() || !plan.replaced_by.is_empty();
        if let Some(client) = client.filter(|_| destroys && !prior.state.is_null()) {
            plan.warnings.extend(match request.type_name.as_str() {
                INSTANCE => instance::release_warnings(client, &prior.state).await,
                name => {
                    self.objects(name)?
                        .deletion_warnings(client, &prior.state)
                        .await
                }
            });
        }
        Ok(plan)
    }

    /// `ApplyResourceChange`.
    pub async fn apply(&self, request: ChangeRequest) -> ApplyAnswer {
        let error = |why: String| Diagnostic::error("Cannot apply this change to Muster", why);
        match self.applied(&request).await {
            Ok(applied) => {
                let warnings = applied.warnings.into_iter().map(Diagnostic::warning);
                ApplyAnswer {
                    state: Some(applied.kept.state.encode()),
                    private: applied.kept.private,
                    diagnostics: warnings.chain(applied.error.map(error)).collect(),
                }
            }
            Err(why) => ApplyAnswer {
                state: request.prior,
                private: request.private,
                diagnostics: vec![error(why)],
            },
        }
    }

    async fn applied(&self, request: &ChangeRequest) -> Result<Applied, String> {
        let change = change(request)?;
        match request.type_name.as_str() {
            INSTANCE => self.instances.apply(self.client()?, &change).await,
            name => self.objects(name)?.apply(self.client()?, &change).await,
        }
    }
}

fn change(request: &ChangeRequest) -> Result<ResourceChange, String> {
    Ok(ResourceChange {
        prior: ResourceState {
            state: Value::decode(request.prior.as_ref())?,
            private: request.private.clone(),
        },
        planned: Value::decode(request.planned.as_ref())?,
        config: Value::decode(request.config.as_ref())?,
    })
}

/// `UpgradeResourceState`. Attributes are only ever added, and OpenTofu reads a missing one as null.
pub fn upgrade(request: UpgradeRequest) -> ReadAnswer {
    let state = request.stored.map(|stored| Encoded {
        msgpack: Vec::new(),
        json: stored.json,
    });
    ReadAnswer {
        state,
        ..ReadAnswer::default()
    }
}
