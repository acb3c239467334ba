// An OpenID provider, which signs with the first key of keys.json. Arguments: its port, and the audience of its tokens.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import Provider from 'oidc-provider';

const [port, audience] = process.argv.slice(2);
const resource = 'urn:database';
const client = { redirect_uris: [], response_types: [], token_endpoint_auth_method: 'none' };
const provider = new Provider(`https://127.0.0.1:${port}`, {
  jwks: JSON.parse(readFileSync('keys.json')),
  clients: [{ ...client, client_id: 'terminal', grant_types: ['urn:ietf:params:oauth:grant-type:device_code'] }],
  features: {
    deviceFlow: { enabled: true },
    resourceIndicators: {
      defaultResource: () => resource,
      useGrantedResource: () => true,
      getResourceServerInfo: () => ({ audience, scope: 'sql', accessTokenFormat: 'jwt' }),
    },
  },
});

// POST /approve stands for a user who enters a device's code in a browser.
provider.use(async (context, next) => {
  if (context.path !== '/approve') return next();
  const code = await provider.DeviceCode.findByUserCode(context.query.code.replace('-', ''));
  const grant = new provider.Grant({ accountId: 'ada@example.com', clientId: 'terminal' });
  grant.addResourceScope(resource, 'sql');
  await Object.assign(code, { accountId: grant.accountId, grantId: await grant.save(), scope: 'sql', resource }).save();
  context.body = {};
});
createServer({ key: readFileSync('server.key'), cert: readFileSync('server.crt') }, provider.callback()).listen(port, '127.0.0.1');
