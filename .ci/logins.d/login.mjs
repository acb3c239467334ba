// Prints SYSTEM_USER. The connection's parameters are in the environment.
import pg from 'pg';

const client = new pg.Client();
await client.connect();
console.log((await client.query('select system_user')).rows[0].system_user);
await client.end();
