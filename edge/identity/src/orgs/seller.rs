//! What receipts say about an organisation. An order keeps the details of its time.

use std::sync::LazyLock;

use base::error::{Error, Result};
use base::store::columns::{from_json, stored_as, to_json};
use base::store::lists::{List, Lists, Query};
use base::store::{Store, Transaction, row, sql};
use base::time::Time;
use base::validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::Org;

/// Rates have up to three decimal places, such as 14.975%.
const UNITS_PER_PERCENT: f64 = 1000.0;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Seller {
    /// The default is the organisation's name.
    pub legal_name: Option<String>,
    pub address: Option<String>,
    pub tax_id: Option<String>,
    #[schema(example = "VAT")]
    pub tax_name: Option<String>,
    /// The rate that all prices include. Without one, receipts state no tax.
    #[schema(minimum = 0, maximum = 100)]
    pub tax_percent: Option<f64>,
}
stored_as!(Seller, String, to_json, from_json);

impl Seller {
    /// Blank text counts as absent.
    pub(super) fn validated(self) -> Result<Self> {
        let present = |text: String| (!text.is_empty()).then_some(text);
        let line = |field, text: Option<String>, max| {
            validate::line(field, &text.unwrap_or_default(), 0..=max).map(present)
        };
        let is_rate = |percent: f64| {
            let units = percent * UNITS_PER_PERCENT;
            (0.0..=100.0).contains(&percent) && (units - units.round()).abs() < 1e-6
        };
        if !self.tax_percent.is_none_or(is_rate) {
            let reason = "must be from 0 to 100, with at most three decimal places";
            return Err(Error::invalid("seller.tax_percent", reason));
        }
        let address = self.address.unwrap_or_default();
        Ok(Self {
            legal_name: line("seller.legal_name", self.legal_name, 100)?,
            address: present(validate::paragraphs("seller.address", &address, 0..=200)?),
            tax_id: line("seller.tax_id", self.tax_id, 40)?,
            tax_name: line("seller.tax_name", self.tax_name, 20)?,
            tax_percent: self.tax_percent,
        })
    }

    /// The tax in a gross amount, rounded half up to a minor unit. A refund mirrors its sale.
    pub fn included_tax(&self, gross: i64) -> Option<i64> {
        let units = |percent: f64| (percent * UNITS_PER_PERCENT).round() as i128;
        let rate = units(self.tax_percent?);
        let whole = units(100.0) + rate;
        Some(gross.signum() * ((2 * i128::from(gross).abs() * rate + whole) / (2 * whole)) as i64)
    }

    fn of(org: &Org) -> Self {
        let mut seller = org.seller.clone();
        seller.legal_name.get_or_insert_with(|| org.name.clone());
        seller
    }
}

struct Former {
    seller: Seller,
}
row!(Former: seller);

/// The lists for [`take`], of the organisation `tenant_key` at the time `time_key`.
pub fn lists() -> [List; 2] {
    let former = "former_sellers WHERE tenant_id = tenant_key AND valid_until = (
        SELECT MIN(valid_until) FROM former_sellers
        WHERE tenant_id = tenant_key AND valid_until > time_key)";
    [List::of::<Org>("organisations WHERE id = tenant_key"), List::of::<Former>(former)]
}

/// The organisation, with the details that were in force. They always have a `legal_name`.
pub fn take(lists: &mut Lists) -> Result<Option<(Seller, Org)>> {
    let org = lists.take::<Org>()?.pop();
    let former = lists.take::<Former>()?.pop();
    Ok(org.map(|org| (former.map_or_else(|| Seller::of(&org), |it| it.seller), org)))
}

#[base::boxed]
pub async fn at(store: &Store, org: &str, time: Time) -> Result<Seller> {
    static SELECT: LazyLock<Query> =
        LazyLock::new(|| Query::new("SELECT $1 AS tenant_key, $2 AS time_key", lists()));
    let select = SELECT.statement(store.is_sqlite).bind(&org).bind(&time);
    let found = take(&mut select.one(&store.reader).await?)?;
    Ok(found.ok_or_else(|| Error::not_found("organisation"))?.0)
}

/// Stores the `old` details if they differ from the `new` ones.
pub(super) async fn keep_former(tx: &mut Transaction, old: &Org, new: &Org) -> Result<()> {
    let former = Seller::of(old);
    if former == Seller::of(new) {
        return Ok(());
    }
    let insert = "INSERT INTO former_sellers (tenant_id, valid_until, seller) VALUES ($1, $2, $3)
        ON CONFLICT DO NOTHING";
    sql!(insert, old.id, Time::now(), former).execute(&mut **tx).await.map(drop)
}
