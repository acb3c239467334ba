//! Sets the initial password of the bootstrap superuser.

use sextant_catalog::{BOOTSTRAP_SUPERUSER_OID, RoleInfo};
use sextant_session::OpenDatabase;
use sextant_tables::txn::Isolation;
use sextant_values::SqlResult;
use sextant_values::password::Verifier;

/// Sets the bootstrap superuser's password, unless any superuser already has one. Returns whether the password was set.
///
/// # Errors
/// The catalog cannot be written.
pub async fn set_initial_superuser_password(db: &OpenDatabase, password: &Verifier) -> SqlResult<bool> {
    let view = db.catalog.view(None);
    let has_password = view.roles().any(|role| role.superuser && role.password.is_some());
    let Some(superuser) = view.role(BOOTSTRAP_SUPERUSER_OID).filter(|_| !has_password) else {
        return Ok(false);
    };
    let mut txn = db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let changed = RoleInfo { password: Some(password.to_string()), ..RoleInfo::clone(superuser) };
    db.catalog.alter_role(&mut txn, changed).await?;
    db.catalog.commit_ddl_step(txn).await?;
    Ok(true)
}
