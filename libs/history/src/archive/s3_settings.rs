//! What the environment says about an archive in S3, beyond what the client library checks.

/// The variables that name a source of credentials. Without one, the library asks the instance's metadata service.
const CREDENTIALS: [&str; 4] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
];

pub(super) struct S3Settings<'a>(pub(super) &'a [(String, String)]);

impl S3Settings<'_> {
    fn get(&self, names: &[&str]) -> Option<&str> {
        let is_set = |(name, value): &&(String, String)| names.contains(&&name[..]) && !value.is_empty();
        self.0.iter().find(is_set).map(|(_, value)| &value[..])
    }

    fn endpoint(&self) -> Option<&str> {
        self.get(&["AWS_ENDPOINT_URL_S3"]).or_else(|| self.get(&["AWS_ENDPOINT", "AWS_ENDPOINT_URL"]))
    }

    /// Whether the library would assume that the bucket is in us-east-1.
    pub(super) fn lacks_region(&self) -> bool {
        self.endpoint().is_none() && self.get(&["AWS_REGION", "AWS_DEFAULT_REGION"]).is_none()
    }

    /// Fails if the library would refuse every request, with a message that does not name the cause.
    pub(super) fn check(&self) -> Result<(), String> {
        match self.endpoint() {
            Some(endpoint) if endpoint.starts_with("http://") && self.get(&["AWS_ALLOW_HTTP"]).is_none() => {
                Err(format!("the endpoint {endpoint} has no TLS. Use https://, or set AWS_ALLOW_HTTP=true"))
            }
            _ => Ok(()),
        }
    }

    /// Returns a sentence to add to the error of a request.
    pub(super) fn hint(&self) -> Option<&'static str> {
        self.get(&CREDENTIALS).is_none().then_some(
            "AWS_ACCESS_KEY_ID is not set, so the host's own role is used. AWS_PROFILE and ~/.aws are not read; \
             `aws configure export-credentials --format env` prints the variables for a profile",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with<T>(pairs: &[(&str, &str)], ask: impl Fn(S3Settings<'_>) -> T) -> T {
        ask(S3Settings(
            &pairs.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect::<Vec<_>>(),
        ))
    }

    #[test]
    fn the_region_is_looked_up_only_for_amazon_and_only_if_it_is_not_set() {
        assert!(with(&[("AWS_PROFILE", "production"), ("AWS_REGION", "")], |it| it.lacks_region()));
        for name in ["AWS_REGION", "AWS_DEFAULT_REGION", "AWS_ENDPOINT", "AWS_ENDPOINT_URL"] {
            assert!(!with(&[(name, "set")], |it| it.lacks_region()), "{name}");
        }
    }

    #[test]
    fn an_endpoint_without_tls_needs_consent() {
        let plain = ("AWS_ENDPOINT", "http://127.0.0.1:9000");
        assert!(with(&[plain], |it| it.check()).is_err_and(|why| why.contains("AWS_ALLOW_HTTP")));
        assert_eq!(with(&[plain, ("AWS_ALLOW_HTTP", "true")], |it| it.check()), Ok(()));
    }

    #[test]
    fn a_profile_is_no_source_of_credentials() {
        assert!(with(&[("AWS_PROFILE", "production")], |it| it.hint()).is_some());
        assert_eq!(with(&[("AWS_ACCESS_KEY_ID", "key")], |it| it.hint()), None);
    }
}
