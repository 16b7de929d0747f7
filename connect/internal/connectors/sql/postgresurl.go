package sql

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/moldau/moldau/connect/sdk"
)

// postgresIgnored lists the pgJDBC parameters that affect neither security nor the data. They tune
// the Java driver, or apply only to Kerberos, which the connectors never use.
const postgresIgnored = `adaptiveFetch adaptiveFetchMaximum adaptiveFetchMinimum allowEncodingChanges assumeMinServerVersion autosave
	binaryTransfer binaryTransferDisable binaryTransferEnable cancelSignalTimeout characterEncoding charSet cleanupSavepoints
	databaseMetadataCacheFields databaseMetadataCacheFieldsMiB defaultRowFetchSize disableColumnSanitiser escapeSyntaxCallMode
	groupStartupParameters gssResponseTimeout gssUseDefaultCreds gsslib hideUnprivilegedObjects hostRecheckSeconds
	jaasApplicationName jaasLogin kerberosServerName loadBalanceHosts logServerErrorDetail logUnclosedConnections loggerFile loggerLevel
	maxResultBuffer maxSendBufferSize preferQueryMode prepareThreshold preparedStatementCacheQueries preparedStatementCacheSizeMiB
	protocolVersion quoteReturningIdentifiers reWriteBatchedInserts readOnlyMode receiveBufferSize sendBufferSize socketTimeout
	sslResponseTimeout sspiServiceClass stringtype tcpKeepAlive tcpNoDelay unknownLength useSpnego useUnicode xmlFactoryFactory
	allowPublicKeyRetrieval autoReconnect rewriteBatchedStatements serverTimezone zeroDateTimeBehavior`

// postgresSettings converts the parameters of pgJDBC to those of libpq.
func postgresSettings(a *address) (url.Values, error) {
	out := url.Values{}
	if err := postgresTLS(a, out); err != nil {
		return nil, err
	}
	for _, p := range [][2]string{
		{"search_path", "search_path"}, {"currentSchema", "search_path"}, {"application_name", "application_name"}, {"ApplicationName", "application_name"}, {"options", "options"},
	} {
		if value := a.take(p[0]); value != "" {
			out.Set(p[1], value)
		}
	}
	server, err := a.choice("targetServerType", "any", "primary", "master", "secondary", "slave", "preferSecondary", "preferSlave", "preferPrimary")
	if attribute := map[string]string{
		"primary": "read-write", "master": "read-write", "secondary": "standby", "slave": "standby", "preferSecondary": "prefer-standby", "preferSlave": "prefer-standby",
	}[server]; attribute != "" {
		out.Set("target_session_attrs", attribute)
	}
	readOnly, err2 := a.choice("readOnly", "true", "false")
	if readOnly == "true" {
		out.Set("options", out.Get("options")+" -c default_transaction_read_only=on")
	}
	connect, err3 := a.timeout("connectTimeout", time.Second)
	login, err4 := a.timeout("loginTimeout", time.Second)
	out.Set("connect_timeout", fmt.Sprint(int(cmp.Or(connect, login, connectTimeout).Seconds())))
	return out, cmp.Or(err, err2, err3, err4, a.finish(postgresIgnored, map[string]string{
		"sslhostnameverifier": "use sslmode=verify-full or verify-ca", "sslpasswordcallback": "use sslpassword", "sslfactoryarg": "use sslrootcert",
		"socketFactory": "connect through a proxy on a TCP port", "authenticationPluginClassName": "use connection.password",
	}))
}

// postgresTLS converts the security parameters. As in pgJDBC, ssl=true verifies the server's
// certificate and name, unless sslmode is set.
func postgresTLS(a *address, out url.Values) error {
	const unverified, system = "org.postgresql.ssl.NonValidatingFactory", "org.postgresql.ssl.DefaultJavaSSLFactory"
	ssl, err := a.choice("ssl", "true", "false")
	mode, err2 := a.choice("sslmode", "disable", "allow", "prefer", "require", "verify-ca", "verify-full")
	factory, err3 := a.choice("sslfactory", "org.postgresql.ssl.LibPQFactory", "org.postgresql.ssl.jdbc4.LibPQFactory", unverified, system)
	binding, err4 := a.choice("channelBinding", "disable", "prefer", "require")
	negotiation, err5 := a.choice("sslNegotiation", "postgres", "direct")
	_, err6 := a.choice("gssEncMode", "disable", "allow", "prefer")
	if err := cmp.Or(err, err2, err3, err4, err5, err6); err != nil {
		return err
	}
	switch {
	case factory == unverified && strings.HasPrefix(mode, "verify"):
		return fmt.Errorf("connection.url: sslmode=%s contradicts sslfactory=%s", mode, unverified)
	case factory == unverified && mode == "" && ssl == "true":
		mode = "require"
	case mode == "" && ssl == "true":
		mode = "verify-full"
	case factory == system && mode == "require": // this factory always verifies the certificate
		mode = "verify-ca"
	}
	for name, value := range map[string]string{ //det:ok Encode sorts the names
		"sslmode": mode, "channel_binding": binding, "sslnegotiation": negotiation,
		"sslrootcert": a.take("sslrootcert"), "sslcert": a.take("sslcert"), "sslkey": a.take("sslkey"), "sslpassword": a.take("sslpassword"),
	} {
		if value != "" {
			out.Set(name, value)
		}
	}
	return nil
}

func openPostgres(a *address, c *sdk.Config) (*sql.DB, error) {
	settings, err := postgresSettings(a)
	if err != nil {
		return nil, err
	}
	query := strings.ReplaceAll(settings.Encode(), "+", "%20")
	config, err := pgx.ParseConfig("postgres://" + strings.Join(a.hosts, ",") + "/" + url.PathEscape(a.database) + "?" + query)
	if err != nil {
		if cause := errors.Unwrap(err); cause != nil && strings.Contains(err.Error(), "TLS") { // err itself quotes the URL
			return nil, fmt.Errorf("connection.url: %w: certificates and keys must be PEM files", cause)
		}
		return nil, errors.New("connection.url is not a valid PostgreSQL URL")
	}
	config.User, config.Password = a.user, a.password
	config.RuntimeParams["client_encoding"], config.RuntimeParams["datestyle"] = "UTF8", "ISO"
	if zone := a.zone.String(); zone != "UTC" { // otherwise retain the server's zone, which may be used to fill columns
		config.RuntimeParams["timezone"] = zone
		if zone[0] == '+' || zone[0] == '-' { // POSIX offsets have the opposite sign
			config.RuntimeParams["timezone"] = "<" + zone + ">" + strings.NewReplacer("+", "-", "-", "+").Replace(zone)
		}
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec // tables may be altered while the task runs
	// Connection pools reject these settings as startup parameters. With row_security=off, a statement
	// fails instead of missing the rows that a policy hides. Inserts and upserts fail in any case.
	session := "SET extra_float_digits=3"
	misses := !writes(c) || c.Bool("delete.enabled") || c.Bool("truncate.enabled") || c.Lower("insert.mode") == "update"
	if misses && !strings.Contains(settings.Get("options"), "row_security") {
		session += "; SET row_security=off"
	}
	return stdlib.OpenDB(*config, stdlib.OptionAfterConnect(func(ctx context.Context, conn *pgx.Conn) error {
		return conn.PgConn().Exec(ctx, session).Close()
	})), nil
}
