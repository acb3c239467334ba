//! The place in a bound subquery or CTE where the planner caches its plans.

use std::any::Any;
use std::sync::OnceLock;

/// Holds a value of a type that only the planner knows.
#[derive(Debug, Default)]
pub struct PlanSlot(OnceLock<Box<dyn Any + Send + Sync>>);

impl PlanSlot {
    /// Returns the value, which starts as `T::default()`. Every call for one slot must name the same type.
    #[inline]
    pub fn get<T: Any + Default + Send + Sync>(&self) -> &T {
        let value = self.0.get_or_init(|| Box::new(T::default()));
        value.downcast_ref().expect("a plan slot must always be read as the same type")
    }
}
