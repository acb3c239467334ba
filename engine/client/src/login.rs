//! The startup packet and authentication.

use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{
    ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256,
};
use postgres_protocol::message::frontend;

use crate::cursor::Cursor;
use crate::options::Host;
use crate::{ClientError, ClientResult, Connection, ConnectionMode, ConnectionOptions};

// The codes of the Authentication messages.
const OK: u32 = 0;
const CLEARTEXT: u32 = 3;
const MD5: u32 = 5;
const SASL: u32 = 10;
const SASL_CONTINUE: u32 = 11;
const SASL_FINAL: u32 = 12;

fn refused(why: &str) -> ClientError {
    ClientError::Connect(why.to_owned())
}

impl Connection {
    pub(crate) async fn log_in(
        &mut self,
        options: &ConnectionOptions,
        host: &Host<'_>,
        mode: ConnectionMode,
    ) -> ClientResult<()> {
        let mut parameters =
            vec![("user", options.user()), ("database", options.database()), ("client_encoding", "UTF8")];
        parameters.extend(
            ["options", "application_name"].into_iter().filter_map(|name| Some((name, options.get(name)?))),
        );
        parameters.extend((mode == ConnectionMode::Replication).then_some(("replication", "database")));
        frontend::startup_message(parameters, &mut self.output)?;
        let password = || {
            options
                .password(host)?
                .ok_or_else(|| refused("the server asks for a password, but none is given"))
        };
        let (method, data) = self.authentication_message().await?;
        let offers_binding =
            method == SASL && data.split(|byte| *byte == 0).any(|name| name == SCRAM_SHA_256_PLUS.as_bytes());
        let binding =
            self.channel_binding.clone().filter(|_| options.get("channel_binding") != Some("disable"));
        if options.get("channel_binding") == Some("require") && !(offers_binding && binding.is_some()) {
            return Err(refused("channel_binding is required, but the server does not offer it"));
        }
        match method {
            OK => return self.read_results().await.map(drop),
            CLEARTEXT => frontend::password_message(password()?.as_bytes(), &mut self.output)?,
            MD5 => {
                let hash = md5_hash(
                    options.user().as_bytes(),
                    password()?.as_bytes(),
                    Cursor(&data).u32()?.to_be_bytes(),
                );
                frontend::password_message(hash.as_bytes(), &mut self.output)?;
            }
            SASL => {
                let (mechanism, binding) = match binding {
                    Some(hash) if offers_binding => {
                        (SCRAM_SHA_256_PLUS, ChannelBinding::tls_server_end_point(hash))
                    }
                    Some(_) => (SCRAM_SHA_256, ChannelBinding::unrequested()),
                    None => (SCRAM_SHA_256, ChannelBinding::unsupported()),
                };
                let mut scram = ScramSha256::new(password()?.as_bytes(), binding);
                frontend::sasl_initial_response(mechanism, scram.message(), &mut self.output)?;
                scram.update(&self.expect_authentication(SASL_CONTINUE).await?)?;
                frontend::sasl_response(scram.message(), &mut self.output)?;
                scram.finish(&self.expect_authentication(SASL_FINAL).await?)?;
            }
            _ => {
                return Err(refused(
                    "the server asks for an authentication method other than a password or a certificate",
                ));
            }
        }
        self.expect_authentication(OK).await?;
        self.used_password = true;
        self.read_results().await.map(drop)
    }

    /// Sends the pending output, and returns the code and the data of the Authentication message that answers it.
    async fn authentication_message(&mut self) -> ClientResult<(u32, Vec<u8>)> {
        self.flush().await?;
        match self.receive().await? {
            (b'R', body) => {
                let mut fields = Cursor(&body);
                Ok((fields.u32()?, fields.0.to_vec()))
            }
            (b'E', body) => Err(ClientError::from_response(&body)),
            _ => Err(ClientError::protocol("it does not answer like a PostgreSQL server")),
        }
    }

    async fn expect_authentication(&mut self, expected: u32) -> ClientResult<Vec<u8>> {
        match self.authentication_message().await? {
            (code, data) if code == expected => Ok(data),
            _ => Err(ClientError::protocol("the authentication messages are out of order")),
        }
    }
}
