//! Builds the rows of `pg_hba_file_rules`, including those for invalid lines.

use sextant_sql::{HostRule, HostRuleColumns};

use super::options::Provider;
use super::parse::rule;
use super::words::{Field, lines};
use super::{AddressPattern, ClientCertificate, LocalClients, Method, Rule};

/// Returns the `pg_hba_file_rules` rows for the text of a file.
#[must_use]
pub fn hba_file_rules(text: &str) -> Vec<HostRule> {
    let show = |(line, fields): (usize, Vec<Field>)| match rule(line, &fields) {
        Ok(rule) => HostRule { line, rule: Some(columns(&rule, &fields)), error: None },
        Err(error) => HostRule { line, rule: None, error: Some(error) },
    };
    lines(text).into_iter().map(show).collect()
}

fn columns(rule: &Rule, fields: &[Field]) -> HostRuleColumns {
    let words = |field: &Field| field.iter().map(|word| word.text.clone()).collect();
    let kind = fields[0].first().map(|word| word.text.clone()).unwrap_or_default();
    let (address, netmask) = match rule.addresses {
        _ if rule.local_clients != LocalClients::None => (None, None),
        AddressPattern::All => (Some("all".to_owned()), None),
        AddressPattern::SameHost => (Some("samehost".to_owned()), None),
        AddressPattern::SameNet => (Some("samenet".to_owned()), None),
        AddressPattern::Network(network) => {
            let (address, mask) = network.address_and_mask();
            (Some(address.to_string()), Some(mask.to_string()))
        }
    };
    let method = match rule.method {
        Method::Trust => "trust",
        Method::Reject => "reject",
        Method::Scram => "scram-sha-256",
        Method::Md5 => "md5",
        Method::Password => "password",
        Method::Certificate => "cert",
        Method::Peer => "peer",
    };
    let certificate = match rule.certificate {
        ClientCertificate::Any => None,
        ClientCertificate::Signed => Some("clientcert=verify-ca"),
        ClientCertificate::Named => Some("clientcert=verify-full"),
    };
    HostRuleColumns {
        databases: words(&rule.databases),
        users: words(&rule.users),
        address,
        netmask,
        method: rule.provider.as_ref().map_or(method, Provider::method_name).to_owned(),
        options: rule.shown_options.iter().cloned().chain(certificate.map(str::to_owned)).collect(),
        kind,
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `hba_file_rules`")]
pub use self::hba_file_rules as shown;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn good_lines_and_wrong_ones_are_shown() {
        let text = "# who\nlocal all all trust\nhostssl app,\"x y\" +staff 10.0.0.0/8 cert\nhost all all\nhost all all samenet md5";
        let shown = hba_file_rules(text);
        let rule = |n: usize| shown[n].rule.clone().expect("a rule");
        assert_eq!((shown[0].line, rule(0).kind.as_str(), rule(0).address), (2, "local", None));
        let second = rule(1);
        assert_eq!(
            (second.databases, second.users),
            (vec!["app".to_owned(), "x y".to_owned()], vec!["+staff".to_owned()])
        );
        assert_eq!(
            (second.address.as_deref(), second.netmask.as_deref()),
            (Some("10.0.0.0"), Some("255.0.0.0"))
        );
        assert_eq!(
            (second.method.as_str(), second.options),
            ("cert", vec!["clientcert=verify-full".to_owned()])
        );
        assert_eq!(shown[2].error.as_deref(), Some("end-of-line before IP address specification"));
        assert_eq!((shown[3].line, rule(3).address.as_deref()), (5, Some("samenet")));
    }
}
