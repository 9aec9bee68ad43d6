//! Reading and saving price rules.

use axum::extract::State;
use base::error::Result;
use base::http::{Data, Json};
use identity::audit;
use identity::orgs::can;
use identity::orgs::plans::{self, Resource};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::facts::VARIABLES;
use super::rule_set::{PriceRule, PriceRules};
use crate::app::{App, Routes};
use crate::rules::{RuleOwner, Saved, Variable, VariableView};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(get_price_rules, save_price_rules))
}

#[derive(Serialize, ToSchema)]
#[schema(as = PriceRules)]
struct RulesView {
    /// How often the rules were saved.
    version: i64,
    rules: Vec<PriceRule>,
    /// What the rules can read.
    variables: Vec<VariableView>,
}

fn view(Saved { version, set }: Saved<PriceRules>) -> Data<RulesView> {
    let variables = VARIABLES.iter().map(Variable::view).collect();
    RulesView { version, rules: set.0, variables }.into()
}

/// Read the organisation's price rules
#[utoipa::path(get, path = "/api/v1/operator/pricing", security(("token" = ["staff:pricing"])),
    responses((status = 200, body = Data<RulesView>)))]
async fn get_price_rules(
    State(app): State<App>,
    owner: RuleOwner<can::Pricing>,
) -> Result<Data<RulesView>> {
    app.pricing.rules.read(owner.tenant()).await.map(view)
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct SavePriceRules {
    /// Applied in this order.
    rules: Vec<PriceRule>,
    /// Refuses the change if the saved rules have another version.
    if_version: Option<u32>,
}

/// Replace the organisation's price rules
#[utoipa::path(put, path = "/api/v1/operator/pricing", security(("token" = ["staff:pricing"])),
    responses((status = 200, body = Data<RulesView>)))]
async fn save_price_rules(
    State(app): State<App>,
    owner: RuleOwner<can::Pricing>,
    Json(body): Json<SavePriceRules>,
) -> Result<Data<RulesView>> {
    if let Some(org) = &owner.org {
        plans::check(&app, org, Resource::PriceRules, body.rules.len() as i64)?;
    }
    let sets = &app.pricing.rules;
    let tenant = owner.tenant();
    let set = PriceRules(body.rules);
    let (mut tx, version) = sets.stage(tenant, &set, body.if_version).await?;
    let details = json!({"version": version, "rules": set});
    audit::record(&mut tx, owner.actor(), "pricing.update", tenant, details).await?;
    sets.commit(tenant, tx).await?;
    Ok(view(Saved { version, set }))
}
