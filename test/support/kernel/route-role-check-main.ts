// Answers /primary and /replica on port 8008 with 200 or 503, as Patroni does. Asks the PostgreSQL whose
// Unix socket is in the folder of the first argument.
import { createServer } from "node:http";
import { Pool } from "pg";

const pool = new Pool({ host: process.argv[2], user: "postgres", max: 1 });
// The pool replaces a connection that the database has ended.
pool.on("error", () => undefined);

createServer(async (request, response) => {
  const role = await pool.query<{ standby: boolean }>("SELECT pg_is_in_recovery() AS standby").then(
    ({ rows }) => (rows[0]?.standby ? "/replica" : "/primary"),
    () => undefined,
  );
  response.writeHead(request.url === role ? 200 : 503).end();
}).listen(8008);
