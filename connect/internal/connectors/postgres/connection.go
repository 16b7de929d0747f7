package postgres

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/pemfile"
	"github.com/moldau/moldau/secure"
)

// connectTimeout limits the time to connect and to configure the session.
const connectTimeout = 30 * time.Second

var errSilent = errors.New("the server does not respond")

// paths returns the files that are not named by a property with Path. A host that starts with a slash is the
// directory of a Unix socket, at which the server trusts the worker's user.
func paths(c *sdk.Config) []sdk.Path {
	all := debezium.SignalPaths(c)
	if file := c.Text("database.sslrootcert"); file != "system" {
		all = append(all, sdk.Path{Key: "database.sslrootcert", Name: file})
	}
	for host := range strings.SplitSeq(c.Text("database.hostname"), ",") {
		if strings.HasPrefix(host, "/") {
			all = append(all, sdk.Path{Key: "database.hostname", Name: host})
		}
	}
	return all
}

// connect opens a connection for replication or for queries. The session's settings override those
// of the server, the database and the role, so that values always have the same text format.
func connect(ctx context.Context, c *sdk.Config, replicates bool) (_ *pgconn.PgConn, err error) {
	quote := func(v string) string { return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(v) + "'" }
	text := fmt.Sprintf("host=%s port=%d dbname=%s sslmode=%s application_name='moldau connect'", quote(c.Text("database.hostname")), c.Number("database.port"), quote(c.Text("database.dbname")), c.Lower("database.sslmode"))
	if file := c.Text("database.sslrootcert"); file != "" {
		text += " sslrootcert=" + quote(file)
	}
	config, err := pgconn.ParseConfig(text)
	if err != nil {
		return nil, errors.New("the database.* properties do not form a valid PostgreSQL address")
	}
	if err := addCertificate(config, c); err != nil {
		return nil, err
	}
	config.User, config.Password = c.Text("database.user"), c.Text("database.password")
	config.RuntimeParams["timezone"], config.RuntimeParams["datestyle"], config.RuntimeParams["intervalstyle"] = "UTC", "ISO", "iso_8601"
	config.RuntimeParams["extra_float_digits"], config.RuntimeParams["bytea_output"] = "3", "hex"
	config.RuntimeParams["client_encoding"], config.RuntimeParams["standard_conforming_strings"] = "UTF8", "on"
	config.RuntimeParams["row_security"] = "off" // a query fails instead of omitting rows
	config.RuntimeParams["jit"] = "off"          // compiling a catalog query takes longer than running it
	if replicates {
		config.RuntimeParams["replication"] = "database"
	}
	config.DialFunc = gathering(config.DialFunc)
	ctx, cancel := context.WithTimeoutCause(ctx, connectTimeout, errSilent)
	defer cancel()
	defer func() {
		if err != nil && context.Cause(ctx) == errSilent {
			err = errSilent
		}
	}()
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	if _, err := query(ctx, conn, sessionSetup); err != nil {
		return nil, errors.Join(err, conn.Close(ctx))
	}
	return conn, nil
}

// sessionSetup applies the settings that depend on the server. It saves the scale of money before
// it replaces the locale, and it disables the timeouts that would interrupt a snapshot. The search
// path includes all extensions, so that a key comparison uses the same operators as ORDER BY. The
// server would end the stream at the first invalid byte in a SQL_ASCII database, so the connector
// validates that text itself.
const sessionSetup = `SELECT set_config('moldau.money_scale', scale(1::money::numeric)::text, false); SET lc_monetary = 'C';
	SELECT set_config(name, '0', false) FROM pg_settings
		WHERE name IN ('statement_timeout', 'lock_timeout', 'idle_in_transaction_session_timeout', 'idle_session_timeout', 'transaction_timeout');
	SELECT set_config('search_path', concat_ws(',', nullif(current_setting('search_path'), ''), string_agg(DISTINCT extnamespace::regnamespace::text, ',')), false)
		FROM pg_extension WHERE extnamespace <> 'pg_catalog'::regnamespace;
	SELECT set_config('client_encoding', 'SQL_ASCII', false) WHERE current_setting('server_encoding') = 'SQL_ASCII'`

// addCertificate adds the client certificate, if there is one, to each TLS configuration.
func addCertificate(config *pgconn.Config, c *sdk.Config) error {
	certificates, err := clientCertificate(c)
	if err != nil || certificates == nil {
		return err
	}
	if config.TLSConfig != nil {
		config.TLSConfig.Certificates = certificates
	}
	for _, f := range config.Fallbacks {
		if f.TLSConfig != nil {
			f.TLSConfig.Certificates = certificates
		}
	}
	return nil
}

// clientCertificate loads the client certificate from the file formats of libpq and pgJDBC. It
// returns nil if none is configured.
func clientCertificate(c *sdk.Config) ([]tls.Certificate, error) {
	certFile, keyFile, password := c.Text("database.sslcert"), c.Text("database.sslkey"), c.Text("database.sslpassword")
	switch {
	case certFile == "" && keyFile == "":
		return nil, nil
	case keyFile == "":
		return nil, errors.New("database.sslcert requires database.sslkey")
	case c.Lower("database.sslmode") == "disable":
		return nil, errors.New("a client certificate requires TLS, but database.sslmode is disable")
	}
	store, err := pemfile.Read(c.Host.Files.ReadFile, keyFile)
	if err != nil {
		return nil, err
	}
	if !strings.HasSuffix(keyFile, ".p12") && !strings.HasSuffix(keyFile, ".pfx") {
		kind := "PRIVATE KEY"
		if _, err := x509.ParsePKCS8PrivateKey(store); err != nil && password != "" {
			kind = "ENCRYPTED PRIVATE KEY"
		}
		if store = asPEM(kind, store); certFile != "" {
			cert, err := pemfile.Read(c.Host.Files.ReadFile, certFile)
			if err != nil {
				return nil, err
			}
			store = append(append(store, '\n'), asPEM("CERTIFICATE", cert)...)
		}
	}
	settings := map[string]string{"ssl.keystore.location": keyFile, "ssl.keystore.password": password, "ssl.key.password": password}
	loaded, err := secure.Source{
		Get:  func(name string) (string, bool) { text, ok := settings[name]; return text, ok },
		Read: func(string) ([]byte, error) { return store, nil },
	}.Client()
	if err != nil {
		names := strings.NewReplacer("ssl.keystore.location", "database.sslkey", "ssl.keystore.password", "database.sslpassword", "ssl.key.password", "database.sslpassword")
		return nil, errors.New(names.Replace(err.Error()))
	}
	return loaded.Certificates, nil
}

// asPEM converts the contents of a DER file to PEM. It returns PEM unchanged.
func asPEM(kind string, b []byte) []byte {
	if bytes.Contains(b, []byte("-----BEGIN ")) {
		return b
	}
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: b})
}

// queryWith runs a single statement with parameters in text format. A nil parameter is NULL.
func queryWith(ctx context.Context, conn *pgconn.PgConn, text string, params [][]byte) ([][][]byte, error) {
	result := conn.ExecParams(ctx, text, params, nil, nil, nil).Read()
	return result.Rows, result.Err
}

// queryInto runs a query and returns each row as a struct whose fields are named like the columns.
func queryInto[T any](ctx context.Context, conn *pgconn.PgConn, text string) ([]*T, error) {
	rows, err := query(ctx, conn, "SELECT to_json(found) FROM ("+text+") found")
	if err != nil {
		return nil, err
	}
	out := make([]*T, len(rows))
	for i, r := range rows {
		if err := json.Unmarshal(r[0], &out[i]); err != nil {
			return nil, fmt.Errorf("read the system catalog: %w", err)
		}
	}
	return out, nil
}

// walEnd is the SQL expression for the end of the WAL that the server can decode.
const walEnd = "CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END"

// currentLSN returns the value of walEnd.
func currentLSN(ctx context.Context, conn *pgconn.PgConn) (uint64, error) {
	rows, err := query(ctx, conn, "SELECT "+walEnd)
	if err != nil {
		return 0, err
	}
	return parseLSN(string(rows[0][0]))
}

// parseLSN parses a log sequence number such as 16/B374D848.
func parseLSN(text string) (uint64, error) {
	var high, low uint64
	if _, err := fmt.Sscanf(text, "%X/%X", &high, &low); err != nil {
		return 0, fmt.Errorf("%s is not a valid LSN", strconv.Quote(text))
	}
	return high<<32 | low, nil
}

func formatLSN(at uint64) string { return fmt.Sprintf("%X/%X", at>>32, uint32(at)) }

// errorCode returns the SQLSTATE of a server error, or "" for any other error.
func errorCode(err error) string {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pg.Code
	}
	return ""
}

// literal quotes a string literal for use in a statement.
func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// name quotes an identifier for use in a statement.
func name(text string) string { return `"` + strings.ReplaceAll(text, `"`, `""`) + `"` }

// query runs a statement and returns all rows in text format. A nil value is NULL.
func query(ctx context.Context, conn *pgconn.PgConn, text string) ([][][]byte, error) {
	results, err := conn.Exec(ctx, text).ReadAll()
	if err != nil || len(results) == 0 {
		return nil, err
	}
	return results[len(results)-1].Rows, results[len(results)-1].Err
}

// classify converts a server error to a readable message and marks transient errors as retriable.
func classify(err error) error {
	var pg *pgconn.PgError
	var connectErr *pgconn.ConnectError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &pg):
		text := fmt.Errorf("PostgreSQL: %s (%s)", strings.TrimSpace(pg.Message+" "+pg.Detail+" "+pg.Hint), pg.Code)
		switch {
		case pg.Code == "42501":
			return fmt.Errorf("%w: the user is missing a privilege", text)
		case pg.Code == "55006", pg.Code[:2] == "08", pg.Code[:2] == "57", pg.Code[:2] == "53": // the slot is still in use, or the server is restarting
			return sdk.Retriable(text)
		}
		return text
	case errors.As(err, &connectErr), strings.Contains(err.Error(), "EOF"), strings.Contains(err.Error(), "connection reset"), strings.Contains(err.Error(), "closed"):
		return sdk.Retriable(err)
	}
	return err
}
