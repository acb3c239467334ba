//! Access control lists, and the effect of GRANT and REVOKE on them.
//!
//! This module is pure: roles are OIDs, and the caller supplies role inheritance ([`Inherits`]).

use sextant_values::{SqlError, SqlResult, sqlstate};

use super::kinds::{AclObjectKind, PRIVILEGE_NAMES, PrivilegeSet};

/// The grantee OID that stands for PUBLIC.
pub const PUBLIC_GRANTEE: u32 = 0;

/// The SQLSTATE `invalid_grant_operation`.
pub const INVALID_GRANT_OPERATION: &str = "0LP01";

/// Whether the first role has the privileges of the second. Every role has its own.
pub(crate) type Inherits<'a> = dyn Fn(u32, u32) -> bool + 'a;

/// The privileges that one grantor granted to one grantee (`aclitem`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AclItem {
    /// The grantee: a role's OID, or [`PUBLIC_GRANTEE`].
    pub grantee: u32,
    pub grantor: u32,
    pub privileges: PrivilegeSet,
    /// The privileges granted WITH GRANT OPTION.
    pub grant_options: PrivilegeSet,
}

/// The access control list of an object.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Acl(pub Vec<AclItem>);

/// A GRANT or REVOKE to apply to an [`Acl`].
#[derive(Debug, Clone, Copy)]
pub struct AclChange<'a> {
    /// True for GRANT, false for REVOKE.
    pub is_grant: bool,
    /// Whether WITH GRANT OPTION or GRANT OPTION FOR was specified.
    pub has_grant_option: bool,
    /// Whether REVOKE also removes dependent privileges (CASCADE).
    pub cascade: bool,
    pub grantees: &'a [u32],
    pub privileges: PrivilegeSet,
    pub grantor: u32,
}

impl Acl {
    /// Returns the built-in default ACL of an object, like PostgreSQL's `acldefault`.
    pub fn default_for(kind: AclObjectKind, owner: u32) -> Acl {
        let given = |to, privileges| AclItem {
            grantee: to,
            grantor: owner,
            privileges,
            grant_options: PrivilegeSet::NONE,
        };
        let own = if kind == AclObjectKind::Column { PrivilegeSet::NONE } else { kind.all_privileges() };
        let all = [given(PUBLIC_GRANTEE, kind.public_defaults()), given(owner, own)];
        Acl(all.into_iter().filter(|one| !one.privileges.is_empty()).collect())
    }

    /// Returns the privileges that a role holds, directly, by inheritance or through PUBLIC.
    pub fn privileges_of(&self, role: u32, inherits: &Inherits<'_>) -> PrivilegeSet {
        let counts = |one: &&AclItem| one.grantee == PUBLIC_GRANTEE || inherits(role, one.grantee);
        self.0.iter().filter(counts).fold(PrivilegeSet::NONE, |all, one| all | one.privileges)
    }

    /// Returns the privileges that a role may grant to others. The owner may grant all.
    pub fn grant_options_of(&self, role: u32, owner: u32, inherits: &Inherits<'_>) -> PrivilegeSet {
        if inherits(role, owner) {
            return !PrivilegeSet::NONE;
        }
        let counts = |one: &&AclItem| one.grantee != PUBLIC_GRANTEE && inherits(role, one.grantee);
        self.0.iter().filter(counts).fold(PrivilegeSet::NONE, |all, one| all | one.grant_options)
    }

    /// Chooses the grantor on whose behalf `role` grants or revokes `privileges`, and returns it with the subset that it may grant.
    /// This is the owner if `role` has the owner's privileges. Otherwise it is the role that may grant the most, among `role`
    /// itself, which is preferred, and those of `roles` that it inherits from.
    pub fn select_best_grantor(
        &self,
        (role, owner): (u32, u32),
        privileges: PrivilegeSet,
        roles: impl Iterator<Item = u32>,
        inherits: &Inherits<'_>,
    ) -> (u32, PrivilegeSet) {
        if inherits(role, owner) {
            return (owner, privileges);
        }
        let itself = |a: u32, b: u32| a == b;
        let mut best = (role, PrivilegeSet::NONE);
        for one in std::iter::once(role).chain(roles.filter(|one| inherits(role, *one))) {
            let may = self.grant_options_of(one, owner, &itself) & privileges;
            if may.count() > best.1.count() {
                best = (one, may);
            }
        }
        best
    }

    /// Returns the ACL that results from a GRANT or REVOKE.
    pub fn with_change(&self, what: &AclChange<'_>, owner: u32, inherits: &Inherits<'_>) -> SqlResult<Acl> {
        let mut acl = self.clone();
        for to in what.grantees {
            if what.is_grant && what.has_grant_option && *to == PUBLIC_GRANTEE {
                let message = "grant options can only be granted to roles";
                return Err(SqlError::new(INVALID_GRANT_OPERATION, message));
            }
            // REVOKE removes both the privilege and its grant option. GRANT OPTION FOR removes only the option.
            let privileges =
                if what.is_grant || !what.has_grant_option { what.privileges } else { PrivilegeSet::NONE };
            let options =
                if !what.is_grant || what.has_grant_option { what.privileges } else { PrivilegeSet::NONE };
            let change = AclItem { grantee: *to, grantor: what.grantor, privileges, grant_options: options };
            if what.is_grant {
                acl.check_circularity(&change, owner, inherits)?;
                acl.add(change);
            } else {
                acl.take(change, owner, what.cascade, inherits)?;
            }
        }
        Ok(acl)
    }

    /// Returns the ACL with MAINTAIN stated, or left out, in the item of a table's owner who has all other privileges. It is stored
    /// without, and PostgreSQL 17 shows it with.
    #[must_use]
    pub fn with_owner_maintain(mut self, is_stated: bool) -> Acl {
        let all = AclObjectKind::Table.all_privileges();
        for item in
            self.0.iter_mut().filter(|item| item.grantee == item.grantor && item.privileges.contains(all))
        {
            let implied = PrivilegeSet::MAINTAIN.without(item.grant_options);
            item.privileges =
                if is_stated { item.privileges | implied } else { item.privileges.without(implied) };
        }
        self
    }

    /// Returns the union of this ACL and `other`.
    pub fn merged_with(&self, other: &Acl) -> Acl {
        let mut acl = self.clone();
        other.0.iter().for_each(|one| acl.add(*one));
        acl
    }

    /// Sorts the items by grantee and grantor, as PostgreSQL does for default privileges.
    pub fn sorted(mut self) -> Acl {
        self.0.sort_by_key(|one| (one.grantee, one.grantor));
        self
    }

    fn add(&mut self, change: AclItem) {
        match self.0.iter_mut().find(|one| (one.grantee, one.grantor) == (change.grantee, change.grantor)) {
            Some(one) => {
                one.privileges = one.privileges | change.privileges;
                one.grant_options = one.grant_options | change.grant_options;
            }
            None => self.0.push(change),
        }
        self.0.retain(|one| !(one.privileges | one.grant_options).is_empty());
    }

    /// Revokes privileges, and the dependent privileges that were granted with a revoked grant option.
    fn take(&mut self, change: AclItem, owner: u32, cascade: bool, inherits: &Inherits<'_>) -> SqlResult<()> {
        let Some(one) =
            self.0.iter_mut().find(|one| (one.grantee, one.grantor) == (change.grantee, change.grantor))
        else {
            return Ok(());
        };
        let lost = one.grant_options & change.grant_options;
        one.privileges = one.privileges.without(change.privileges);
        one.grant_options = one.grant_options.without(change.grant_options);
        self.0.retain(|one| !(one.privileges | one.grant_options).is_empty());
        if lost.is_empty() || change.grantee == owner {
            return Ok(());
        }
        // The grantee may still hold the grant option from another grantor.
        let lost = lost.without(self.grant_options_of(change.grantee, owner, inherits));
        while let Some(given) = self
            .0
            .iter()
            .find(|one| one.grantor == change.grantee && !(one.privileges & lost).is_empty())
            .copied()
        {
            if !cascade {
                return Err(SqlError::new(sqlstate::DEPENDENT_OBJECTS, "dependent privileges exist")
                    .hint("Use CASCADE to revoke them too."));
            }
            self.take(AclItem { privileges: lost, grant_options: lost, ..given }, owner, cascade, inherits)?;
        }
        Ok(())
    }

    /// Fails with 0LP01 if the grant would be circular, that is, if the grantor holds the grant option only through the grantee.
    fn check_circularity(&self, change: &AclItem, owner: u32, inherits: &Inherits<'_>) -> SqlResult<()> {
        if change.grant_options.is_empty() || change.grantor == owner {
            return Ok(());
        }
        let mut without = self.clone();
        while let Some(held) = without
            .0
            .iter()
            .find(|one| one.grantee == change.grantee && !one.grant_options.is_empty())
            .copied()
        {
            let all = !PrivilegeSet::NONE;
            without.take(AclItem { privileges: all, grant_options: all, ..held }, owner, true, inherits)?;
        }
        if without.grant_options_of(change.grantor, owner, inherits).contains(change.grant_options) {
            return Ok(());
        }
        Err(SqlError::new(
            INVALID_GRANT_OPERATION,
            "grant options cannot be granted back to your own grantor",
        ))
    }

    /// Returns the ACL with the old owner replaced by the new one, as grantee and as grantor.
    pub fn with_new_owner(&self, old: u32, new: u32) -> Acl {
        let now = |role: u32| if role == old { new } else { role };
        let mut acl = Acl::default();
        self.0.iter().for_each(|one| {
            acl.add(AclItem { grantee: now(one.grantee), grantor: now(one.grantor), ..*one })
        });
        acl
    }

    /// Returns the ACL without a role's privileges and those that depend on them.
    pub fn without_role(&self, role: u32, owner: u32, inherits: &Inherits<'_>) -> SqlResult<Acl> {
        self.without_grants_to(role, &|_| true, owner, inherits)
    }

    /// Like [`Acl::without_role`], for only the privileges whose grantor `is_revocable` accepts.
    pub fn without_grants_to(
        &self,
        role: u32,
        is_revocable: &dyn Fn(u32) -> bool,
        owner: u32,
        inherits: &Inherits<'_>,
    ) -> SqlResult<Acl> {
        let mut acl = self.clone();
        while let Some(held) =
            acl.0.iter().find(|one| one.grantee == role && is_revocable(one.grantor)).copied()
        {
            let all = !PrivilegeSet::NONE;
            acl.take(AclItem { privileges: all, grant_options: all, ..held }, owner, true, inherits)?;
        }
        Ok(acl)
    }

    /// Whether a role appears as a grantee or grantor.
    pub fn mentions_role(&self, role: u32) -> bool {
        self.0.iter().any(|one| one.grantee == role || one.grantor == role)
    }

    /// Serializes the ACL for the catalog, with role OIDs: `10=arw*/10 0=r/10`.
    pub fn to_stored(&self) -> String {
        let one = |one: &AclItem| format!("{}={}/{}", one.grantee, one.letters(), one.grantor);
        self.0.iter().map(one).collect::<Vec<_>>().join(" ")
    }

    /// Parses an ACL stored in the catalog.
    pub fn from_stored(text: &str) -> Option<Acl> {
        let all = text.split_ascii_whitespace().map(|one| AclItem::from_text(one, |role| role.parse().ok()));
        all.collect::<Option<_>>().map(Acl)
    }
}

impl AclItem {
    fn letters(&self) -> String {
        let mut text = String::new();
        for (n, (letter, _)) in PRIVILEGE_NAMES.iter().enumerate() {
            if self.privileges.contains(PrivilegeSet::from_index(n)) {
                text.push(*letter);
                if self.grant_options.contains(PrivilegeSet::from_index(n)) {
                    text.push('*');
                }
            }
        }
        text
    }

    /// Formats the item as an `aclitem` with role names, such as `anna=r*w/postgres` or `=r/postgres`.
    pub fn to_text(&self, name: impl Fn(u32) -> String) -> String {
        let to = if self.grantee == PUBLIC_GRANTEE { String::new() } else { written(name(self.grantee)) };
        format!("{to}={}/{}", self.letters(), written(name(self.grantor)))
    }

    pub(crate) fn invalid_text(text: &str) -> SqlError {
        SqlError::new(sqlstate::INVALID_TEXT, format!("invalid input syntax for type aclitem: \"{text}\""))
    }

    /// Parses an `aclitem` without resolving its roles. Returns its output form and the names of the roles.
    pub(crate) fn from_text_with_names(text: &str) -> SqlResult<(String, Vec<String>)> {
        let names = std::cell::RefCell::new(Vec::new());
        let number = |name: &str| {
            names.borrow_mut().push(name.to_owned());
            Some(names.borrow().len() as u32)
        };
        let item = AclItem::from_text(text.trim(), number).ok_or_else(|| AclItem::invalid_text(text))?;
        let names = names.into_inner();
        Ok((item.to_text(|n| names[n as usize - 1].clone()), names))
    }

    /// Parses the text of an `aclitem`, using `role` to resolve role names. Returns `None` on invalid input.
    pub fn from_text(text: &str, role: impl Fn(&str) -> Option<u32>) -> Option<AclItem> {
        let (to, rest) = name_of(text)?;
        let (letters, by) = rest.strip_prefix('=')?.split_once('/')?;
        let (by, "") = name_of(by)? else { return None };
        let to = if to.is_empty() { PUBLIC_GRANTEE } else { role(&to)? };
        let mut given = AclItem {
            grantee: to,
            grantor: role(&by)?,
            privileges: PrivilegeSet::NONE,
            grant_options: PrivilegeSet::NONE,
        };
        let mut last = PrivilegeSet::NONE;
        for letter in letters.chars() {
            match letter {
                '*' => given.grant_options = given.grant_options | last,
                letter => {
                    last = PrivilegeSet::from_index(
                        PRIVILEGE_NAMES.iter().position(|(known, _)| *known == letter)?,
                    );
                    given.privileges = given.privileges | last;
                }
            }
        }
        Some(given)
    }
}

/// Quotes a role name if it has characters other than letters, digits and `_`.
fn written(name: String) -> String {
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if is_plain { name } else { format!("\"{}\"", name.replace('"', "\"\"")) }
}

/// Splits a leading, possibly quoted role name from the rest of the text.
fn name_of(text: &str) -> Option<(String, &str)> {
    let Some(quoted) = text.strip_prefix('"') else {
        let end = text.find(['=', '/']).unwrap_or(text.len());
        return Some((text[..end].to_owned(), &text[end..]));
    };
    let (mut name, mut rest) = (String::new(), quoted);
    loop {
        let (part, behind) = rest.split_once('"')?;
        name.push_str(part);
        match behind.strip_prefix('"') {
            Some(behind) => {
                name.push('"');
                rest = behind;
            }
            None => return Some((name, behind)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWNER: u32 = 10;
    const ANNA: u32 = 20;
    const BERT: u32 = 21;
    const CLARA: u32 = 22;

    /// The role hierarchy of these tests: the role Clara is a member of the role Anna.
    fn inherits(role: u32, of: u32) -> bool {
        role == of || (role, of) == (CLARA, ANNA)
    }

    fn granting(by: u32, to: &[u32], privileges: PrivilegeSet) -> AclChange<'_> {
        AclChange {
            is_grant: true,
            has_grant_option: false,
            cascade: false,
            grantees: to,
            privileges,
            grantor: by,
        }
    }

    fn after(acl: &Acl, what: AclChange<'_>) -> SqlResult<Acl> {
        acl.with_change(&what, OWNER, &inherits)
    }

    #[test]
    fn an_acl_is_read_as_it_is_written() {
        for text in ["10=arwdDxt/10 0=r/10", "20=r*w/10 21=r/20", ""] {
            assert_eq!(Acl::from_stored(text).unwrap().to_stored(), text);
        }
        let name = |role: u32| if role == ANNA { "An \"na".to_owned() } else { "postgres".to_owned() };
        let given = AclItem {
            grantee: ANNA,
            grantor: OWNER,
            privileges: PrivilegeSet::SELECT,
            grant_options: PrivilegeSet::SELECT,
        };
        assert_eq!(given.to_text(name), "\"An \"\"na\"=r*/postgres");
        let role = |name: &str| Some(if name == "An \"na" { ANNA } else { OWNER });
        assert_eq!(AclItem::from_text("\"An \"\"na\"=r*/postgres", role), Some(given));
        assert_eq!(AclItem { grantee: PUBLIC_GRANTEE, ..given }.to_text(name), "=r*/postgres");
        for wrong in ["anna", "anna=r", "anna=q/x", "\"anna=r/x", "anna=r/x/y"] {
            assert_eq!(AclItem::from_text(wrong, |_| Some(1)), None, "{wrong}");
        }
    }

    #[test]
    fn members_have_what_their_role_was_given() {
        let acl = after(
            &Acl::default_for(AclObjectKind::Table, OWNER),
            granting(OWNER, &[ANNA], PrivilegeSet::SELECT),
        )
        .unwrap();
        assert_eq!(acl.to_stored(), "10=arwdDxt/10 20=r/10");
        assert_eq!(acl.privileges_of(CLARA, &inherits), PrivilegeSet::SELECT);
        assert_eq!(acl.privileges_of(BERT, &inherits), PrivilegeSet::NONE);
        assert_eq!(
            Acl::default_for(AclObjectKind::Routine, OWNER).privileges_of(BERT, &inherits),
            PrivilegeSet::EXECUTE
        );
    }

    #[test]
    fn what_was_given_on_goes_with_the_option() {
        let with_option =
            AclChange { has_grant_option: true, ..granting(OWNER, &[ANNA], PrivilegeSet::SELECT) };
        let acl = after(&Acl::default_for(AclObjectKind::Table, OWNER), with_option).unwrap();
        let acl = after(&acl, granting(ANNA, &[BERT], PrivilegeSet::SELECT)).unwrap();
        assert_eq!(acl.to_stored(), "10=arwdDxt/10 20=r*/10 21=r/20");

        let revoke = AclChange { is_grant: false, ..granting(OWNER, &[ANNA], PrivilegeSet::SELECT) };
        let error = after(&acl, revoke).unwrap_err();
        assert_eq!((error.sqlstate, error.message.as_str()), ("2BP01", "dependent privileges exist"));
        let option_alone = AclChange { has_grant_option: true, cascade: true, ..revoke };
        assert_eq!(after(&acl, option_alone).unwrap().to_stored(), "10=arwdDxt/10 20=r/10");
        let cascade = AclChange { cascade: true, ..revoke };
        assert_eq!(after(&acl, cascade).unwrap().to_stored(), "10=arwdDxt/10");
    }

    #[test]
    fn options_are_not_given_in_a_circle() {
        let option = |by, to| AclChange { has_grant_option: true, ..granting(by, to, PrivilegeSet::SELECT) };
        let acl = after(&Acl::default_for(AclObjectKind::Table, OWNER), option(OWNER, &[ANNA])).unwrap();
        let acl = after(&acl, option(ANNA, &[BERT])).unwrap();
        assert_eq!(after(&acl, option(BERT, &[ANNA])).unwrap_err().sqlstate, INVALID_GRANT_OPERATION);
        assert_eq!(
            after(&acl, option(OWNER, &[PUBLIC_GRANTEE])).unwrap_err().sqlstate,
            INVALID_GRANT_OPERATION
        );
    }

    #[test]
    fn the_grantor_is_the_role_with_the_most_grant_options() {
        let acl = Acl::from_stored("10=arwdDxt/10 20=r*w*/10 22=r*/10").unwrap();
        let wanted = PrivilegeSet::SELECT | PrivilegeSet::UPDATE;
        let grantor =
            |role| acl.select_best_grantor((role, OWNER), wanted, [ANNA, BERT].into_iter(), &inherits);
        assert_eq!(grantor(CLARA), (ANNA, wanted));
        assert_eq!(grantor(BERT), (BERT, PrivilegeSet::NONE));
        assert_eq!(grantor(OWNER), (OWNER, wanted));
    }

    #[test]
    fn a_new_owner_takes_the_place_of_the_old_one() {
        let acl = Acl::from_stored("10=arwdDxt/10 20=r/10 0=r/10").unwrap();
        assert_eq!(acl.with_new_owner(OWNER, ANNA).to_stored(), "20=arwdDxt/20 0=r/20");
        let acl = Acl::from_stored("10=arwdDxt/10 20=r*/10 21=r*/20 22=r/21 0=r/10").unwrap();
        assert_eq!(acl.without_role(ANNA, OWNER, &inherits).unwrap().to_stored(), "10=arwdDxt/10 0=r/10");
    }
}
