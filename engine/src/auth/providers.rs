//! The exchanges of the methods that ask an identity provider or a directory: `jwt`, `oauth` and `ldap`.
//!
//! Invariants: the challenge precedes every request to another server, because a router waits only briefly for it. An unreachable
//! server is no failed guess. The client learns only that its login has failed.

use std::net::IpAddr;
use std::time::{Instant, SystemTime, UNIX_EPOCH};

use sextant_node::sql_startup::SECRET_MESSAGE_BYTES_MAX;
use sextant_sql::LoginIdentity;
use sextant_values::SqlError;

use super::bearer::{self, parse_bearer_message};
use super::ldap::{self, DirectoryError};
use super::login::{LoginFailure, LoginRequest, Stop, answer, first_sasl_message, password, violation};
use super::rules::options::{Provider, TokenRule};
use super::token::{TokenError, Verified, validate};
use super::{Authenticator, metrics};
use crate::session::codes;
use crate::wire::{Wire, backend};

/// The reason for a refusal, and the details for the log.
type Refusal = (LoginFailure, String);

impl Authenticator {
    /// Runs the exchange of `provider`. `may_log_in` says whether an identity from a token may use the requested role.
    pub(super) async fn ask_provider(
        &self,
        wire: &mut Wire,
        provider: &Provider,
        request: &LoginRequest<'_>,
        may_log_in: &(dyn Fn(&str) -> bool + Sync),
    ) -> Result<LoginIdentity, Stop> {
        let (user, address, method) =
            (request.user, request.peer.ip().to_canonical(), provider.method_name());
        if !(wire.is_encrypted() || request.encrypted || address.is_loopback()) {
            let message = format!("{method} authentication requires an encrypted connection");
            let error = SqlError::new(codes::INVALID_AUTHORIZATION, message)
                .hint("Connect with sslmode=verify-full.");
            return Err(Stop::Refused(LoginFailure::Unencrypted, error));
        }
        wire.set_max_frame_bytes(SECRET_MESSAGE_BYTES_MAX);
        let admit = async |rule: &TokenRule, token: &str| -> Result<LoginIdentity, Refusal> {
            let Verified { identity, claims } = self.check_token(rule, token, request).await?;
            match may_log_in(&identity) {
                true => Ok(LoginIdentity::new(format!("{method}:{identity}"), Some(claims))),
                false => Err((LoginFailure::NameMap, format!("it is {identity:?}"))),
            }
        };
        let (name, verdict) = match provider {
            Provider::Jwt(rule) => {
                backend::authentication_cleartext_password(&mut wire.out);
                let body = answer(wire, "password").await?;
                // A token from a file or a command often ends with a line break.
                ("JWT", admit(rule, password(&body)?.trim()).await)
            }
            Provider::Oauth(rule) => {
                let (_, first) = first_sasl_message(wire, &[bearer::MECHANISM]).await?;
                let token = parse_bearer_message(&first)
                    .map_err(|why| violation("malformed OAUTHBEARER message").detail(why))?;
                let verdict = match token {
                    Some(token) => admit(rule, token).await,
                    None => Err((LoginFailure::Discovery, String::new())),
                };
                if verdict.is_err() {
                    backend::authentication_sasl_continue(&mut wire.out, &bearer::discovery(rule));
                    // The client only acknowledges the failure, which counts even if it leaves instead.
                    drop(answer(wire, "SASL").await);
                }
                ("OAuth bearer", verdict)
            }
            Provider::Ldap(rule) => {
                backend::authentication_cleartext_password(&mut wire.out);
                let body = answer(wire, "password").await?;
                let (password, began) = (password(&body)?, Instant::now());
                let wait = self.turn(address, user).await?;
                let verdict = ldap::check_password(rule, self.rules_folder(), user, password).await;
                metrics::DIRECTORY_SECONDS.observe(began.elapsed().as_secs_f64());
                let verdict = match verdict {
                    Ok(name) => {
                        self.tries.lock().succeeded(address, user);
                        Ok(LoginIdentity::new(format!("ldap:{name}"), None))
                    }
                    Err(DirectoryError::Refused(why)) => {
                        self.delay_failure(address, user, wait.saturating_sub(began.elapsed())).await;
                        Err((LoginFailure::Directory, why))
                    }
                    Err(DirectoryError::Unavailable(why)) => Err((LoginFailure::Provider, why)),
                };
                ("LDAP", verdict)
            }
        };
        verdict.inspect(|_| metrics::PROVIDER_LOGINS.with_label_values(&[method]).inc()).map_err(
            |(why, detail)| {
                let message = format!("{name} authentication failed for user \"{user}\"");
                Stop::Explained(why, detail, SqlError::new(codes::INVALID_AUTHORIZATION, message))
            },
        )
    }

    async fn check_token(
        &self,
        rule: &TokenRule,
        token: &str,
        request: &LoginRequest<'_>,
    ) -> Result<Verified, Refusal> {
        let keys = self.keys.of(&rule.keys, self.rules_folder());
        let check = |keys: &_| {
            let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
            validate(token, rule, keys, request.volume, now.as_secs_f64())
        };
        let verdict = match keys.current().map_or(Err(TokenError::UnknownKey), |known| check(&known)) {
            Err(TokenError::UnknownKey) => {
                check(&*keys.after_unknown_key().await.map_err(|why| (LoginFailure::Provider, why))?)
            }
            verdict => verdict,
        };
        if let Err(TokenError::UnknownKey | TokenError::Forged(_)) = verdict {
            self.delay_forgery(request.peer.ip().to_canonical(), request.user).await;
        }
        verdict.map_err(|error| (LoginFailure::Token, error.to_string()))
    }

    /// Slows down a client that sends forged tokens. Valid ones are never refused for that, because many users share an
    /// application's address and role.
    async fn delay_forgery(&self, address: IpAddr, user: &str) {
        let wait = self.tries.lock().wait(address, user, self.opened.elapsed());
        self.delay_failure(address, user, wait.unwrap_or_default()).await;
    }
}
