//! The size of the TPC-C data. Sizes that the standard fixes can be reduced, and the report then notes this.

use std::fmt;

use crate::BenchArgs;

/// Districts per warehouse.
pub(super) const DISTRICTS: i32 = 10;
/// The standard's number of items (clause 1.2.1).
const ITEMS: u32 = 100_000;
/// The standard's number of customers, and of initial orders, per district (clause 1.2.1).
const CUSTOMERS: u32 = 3_000;

/// The row counts of a TPC-C database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Size {
    pub(super) warehouses: i32,
    /// Number of items, which all warehouses share.
    pub(super) items: i32,
    /// Customers per district. This is also the initial number of orders per district.
    pub(super) customers: i32,
}

impl Size {
    pub(super) fn of(args: &BenchArgs) -> Size {
        // Enforce minimum sizes: an order needs up to fifteen distinct items, and a lookup by last name needs
        // customers to choose from.
        let at_least = |given: Option<u32>, full: u32, least: u32| given.unwrap_or(full).clamp(least, full);
        Size {
            warehouses: args.warehouses.clamp(1, 10_000) as i32,
            items: at_least(args.items, ITEMS, 100) as i32,
            customers: at_least(args.customers, CUSTOMERS, 10) as i32,
        }
    }

    /// Returns the number of initially undelivered orders per district: the newest 30% (clause 4.3.3.1).
    pub(super) fn undelivered(self) -> i32 {
        self.customers * 3 / 10
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Size { warehouses, items, customers } = *self;
        write!(f, "{warehouses} warehouse{}", if warehouses == 1 { "" } else { "s" })?;
        if (items, customers) != (ITEMS as i32, CUSTOMERS as i32) {
            write!(f, " (reduced: {items} items, {customers} customers a district)")?;
        }
        Ok(())
    }
}
