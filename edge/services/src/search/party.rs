//! The passengers that a search is for, and what their tickets cost together.

use base::error::{Error, Result};
use base::validate;
use sales::catalog::no_price::NoPrice;
use sales::catalog::pricing::PricedZone;
use sales::pricing::{Passenger, Tariff};

const MAX_PASSENGERS: u32 = 100;

pub(super) struct Party<'a> {
    pub(super) size: u32,
    /// The number of passengers of each type.
    types: Vec<(Passenger, u32)>,
    /// Considers only the zones of this name.
    pub(super) zone: Option<&'a str>,
}

impl<'a> Party<'a> {
    /// Takes a number of adults, or a list such as `adult,child`. The default is one adult.
    pub(super) fn new(
        adults: Option<u32>,
        list: Option<&str>,
        zone: Option<&'a str>,
    ) -> Result<Self> {
        let Some(list) = list else {
            let size = validate::number("passengers", adults.unwrap_or(1), 1..=MAX_PASSENGERS)?;
            return Ok(Self { size, types: vec![(Passenger::Adult, size)], zone });
        };
        if adults.is_some() {
            return Err(Error::invalid("party", "cannot be combined with passengers"));
        }
        let mut types = Vec::<(Passenger, u32)>::new();
        let mut size = 0;
        for name in list.split(',') {
            let passenger = name.parse::<Passenger>().map_err(|it| Error::invalid("party", it))?;
            match types.iter_mut().find(|(known, _)| *known == passenger) {
                Some((_, count)) => *count += 1,
                None => types.push((passenger, 1)),
            }
            size += 1;
        }
        if size > MAX_PASSENGERS {
            let reason = format!("can list at most {MAX_PASSENGERS} passengers");
            return Err(Error::invalid("party", reason));
        }
        Ok(Self { size, types, zone })
    }

    pub(super) fn fits(&self, free: Option<u32>) -> bool {
        free.is_some_and(|free| free >= self.size)
    }

    /// The price of one adult's ticket, and the total for the party.
    pub(super) fn prices<'z>(
        &self,
        tariff: &mut Tariff<'z>,
        zone: &'z PricedZone,
    ) -> Result<(i64, i64), NoPrice> {
        let adult = tariff.price(zone, Passenger::Adult)?;
        let mut total = 0;
        for &(passenger, count) in &self.types {
            total += tariff.price(zone, passenger)? * i64::from(count);
        }
        Ok((adult, total))
    }
}
