// Runs oidc-provider on loopback, with site.pem and site.key of the current directory: node provider.mjs PORT CONSOLE_URL ALGORITHM
//
// Any password signs in the subject that is typed as the login. Tokens are short-lived, and only chiefs get refresh tokens, so that a test
// sees both ways of renewal. After SIGUSR2, the provider also publishes its next key.
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { createRequire } from 'node:module';

// Unlike `import`, `require` looks in NODE_PATH.
const { default: Provider } = await import(createRequire(import.meta.url).resolve('oidc-provider'));
const [port, consoleUrl, algorithm] = process.argv.slice(2);
const newKey = (kid, half) => ({ kid, ...generateKeyPairSync('rsa', { modulusLength: 2048 })[half].export({ format: 'jwk' }) });

const provider = new Provider(`https://localhost:${port}`, {
  clients: [{
    client_id: 'dancu',
    client_secret: 'secret of the test',
    id_token_signed_response_alg: algorithm,
    redirect_uris: [`${consoleUrl}/callback`],
    grant_types: ['authorization_code', 'refresh_token'],
  }],
  jwks: { keys: [newKey('first', 'privateKey')] },
  ttl: { IdToken: 20 },
  issueRefreshToken: (_context, _client, code) => code.accountId.startsWith('chief'),
});

const nextKeys = [];
process.on('SIGUSR2', () => nextKeys.push(newKey('second', 'publicKey')));
provider.use(async (context, next) => {
  await next();
  // The sign-in page would otherwise load a font from the internet.
  context.set('Content-Security-Policy', "default-src 'self' 'unsafe-inline'");
  if (context.path === '/jwks') context.body = { keys: [...context.body.keys, ...nextKeys] };
});
createServer({ cert: readFileSync('site.pem'), key: readFileSync('site.key') }, provider.callback()).listen(port, '127.0.0.1');
