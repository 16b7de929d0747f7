package sql

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/moldau/moldau/internal/security/pemfile"
)

// mysqlIgnored lists the parameters of MySQL Connector/J and MariaDB Connector/J that affect
// neither security nor the data. They tune the Java driver or its conversion to Java types.
const mysqlIgnored = `allowLoadLocalInfile allowLocalInfile allowMultiQueries allowPublicKeyRetrieval allowUrlInLocalInfile alwaysSendSetIsolation
	autocommit autoDeserialize autoReconnect autoReconnectForPools blankTableNameMeta blobSendChunkSize cacheCallableStmts cacheDefaultTimeZone
	cachePrepStmts cacheResultSetMetadata cacheServerConfiguration callableStmtCacheSize characterEncoding characterSetResults
	connectionAttributes connectionCollation connectionTimeZone continueBatchOnError databaseTerm defaultFetchSize disablePipeline
	dontTrackOpenResources dumpQueriesOnException elideSetAutoCommits emulateUnsupportedPstmts enableQueryTimeouts failOverReadOnly
	forceConnectionTimeZoneToSession gatherPerfMetrics includeInnodbStatusInDeadlockExceptions includeThreadDumpInDeadlockExceptions
	initialTimeout interactiveClient jdbcCompliantTruncation logger loginTimeout logSlowQueries maintainTimeStats maxAllowedPacket maxIdleTime
	maxPoolSize maxQuerySizeToLog maxReconnects metadataCacheSize minPoolSize netTimeoutForStreamingResults noAccessToProcedureBodies
	noDatetimeStringSync nullCatalogMeansCurrent nullDatabaseMeansCurrent permitMysqlScheme pool poolName prepareThreshold
	prepStmtCacheSize prepStmtCacheSqlLimit preserveInstants profileSQL reWriteBatchedInserts retriesAllDown rewriteBatchedStatements
	sendFractionalSeconds serverTimezone slowQueryThresholdMillis stringtype tcpAbortiveClose tcpKeepAlive tcpKeepCount tcpKeepIdle
	tcpKeepInterval tcpNoDelay tcpRcvBuf tcpSndBuf timezone tinyInt1isBit transformedBitIsBoolean treatUtilDateAsTimestamp
	useAffectedRows useBulkStmts useBulkStmtsForInserts useCatalogTerm useCompression useCursorFetch useInformationSchema
	useJDBCCompliantTimezoneShift useLegacyDatetimeCode useLocalSessionState useLocalTransactionState useMysqlMetadata
	useOldAliasMetadataBehavior useReadAheadInput useResetConnection useServerPrepStmts useTimezone useUnbufferedInput useUnicode
	yearIsDateType zeroDateTimeBehavior`

// strictMode makes the server reject a value instead of truncating it, and keeps the key 0 in an
// AUTO_INCREMENT column.
const strictMode = "'STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION'"

func openMySQL(a *address, writes bool) (*sql.DB, error) {
	if len(a.hosts) > 1 {
		return nil, errors.New("connection.url: several hosts are not supported for MariaDB and MySQL: use the address of a proxy or of the primary")
	}
	host := &url.URL{Host: a.hosts[0]}
	config := mysql.NewConfig()
	config.User, config.Passwd, config.Net, config.DBName = a.user, a.password, "tcp", cmp.Or(a.take("database"), a.database)
	config.Addr = net.JoinHostPort(host.Hostname(), cmp.Or(host.Port(), "3306"))
	config.ClientFoundRows, config.MaxAllowedPacket, config.Logger = true, 0, &mysql.NopLogger{} // 0 selects the server's limit
	config.MultiStatements, config.InterpolateParams = writes, writes                            // see runJoined
	var err error
	if config.Params, err = mysqlSession(a, writes); err != nil {
		return nil, err
	}
	connect, err := a.timeout("connectTimeout", time.Millisecond)
	socket, err2 := a.timeout("socketTimeout", time.Millisecond)
	config.Timeout, config.ReadTimeout, config.WriteTimeout = cmp.Or(connect, connectTimeout), socket, socket
	const authority, client = "export the CA certificate to a PEM file, and set serverSslCert", "export the certificate and key to PEM files, and set sslcert and sslkey"
	err = cmp.Or(err, err2, mysqlTLS(a, host.Hostname(), config), config.Apply(mysql.Charset("utf8mb4", "")), a.finish(mysqlIgnored, map[string]string{
		"trustCertificateKeyStoreUrl": authority, "trustCertificateKeyStorePassword": authority, "trustCertificateKeyStoreType": authority, "trustStore": authority, "trustStorePassword": authority,
		"clientCertificateKeyStoreUrl": client, "clientCertificateKeyStorePassword": client, "clientCertificateKeyStoreType": client, "keyStore": client, "keyStorePassword": client,
		"createDatabaseIfNotExist": "create the database first", "initSql": "use sessionVariables", "serverRSAPublicKeyFile": "use sslMode=VERIFY_IDENTITY", "serverRsaPublicKeyFile": "use sslMode=verify-full",
	}))
	if err != nil {
		return nil, err
	}
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// assignment matches the first element of sessionVariables.
var assignment = regexp.MustCompile(`^\s*(?:@@)?(\w+)\s*=\s*('[^'\\]*'|[\w.+-]+)\s*(?:[,;]|$)`)

// mysqlSession returns the session variables. The connector's own variables take precedence, because
// they keep values exact.
func mysqlSession(a *address, writes bool) (map[string]string, error) {
	out := map[string]string{}
	for rest := a.take("sessionVariables"); rest != ""; {
		m := assignment.FindStringSubmatch(rest)
		if m == nil {
			return nil, errors.New("connection.url: the parameter sessionVariables must have the form name=value,name='value'")
		}
		out[strings.ToLower(m[1])], rest = m[2], rest[len(m[0]):]
	}
	if out["time_zone"] = "'" + a.zone.String() + "'"; a.zone == time.UTC {
		out["time_zone"] = "'+00:00'"
	}
	out["autocommit"], out["sql_select_limit"] = "1", "18446744073709551615"
	if writes {
		out["sql_mode"] = strictMode
		// The driver escapes values for UTF-8. In GBK or Shift JIS, a character could absorb the backslash.
		out["character_set_client"] = "'utf8mb4'"
	}
	return out, nil
}

// mysqlMode returns the TLS mode in the terms of MySQL Connector/J. useSSL=true verifies the server,
// unless another parameter disables the verification.
func mysqlMode(a *address) (string, error) {
	mode, wrong := a.choice("sslMode", "DISABLED", "PREFERRED", "REQUIRED", "VERIFY_CA", "VERIFY_IDENTITY", "disable", "trust", "verify-ca", "verify-full", "true", "false")
	flag := func(name string) string {
		value, err := a.choice(name, "true", "false")
		wrong = cmp.Or(wrong, err)
		return value
	}
	use, require, verify := cmp.Or(flag("useSsl"), flag("useSSL")), flag("requireSSL"), flag("verifyServerCertificate")
	trust, anyName := flag("trustServerCertificate"), flag("disableSslHostnameVerification")
	wanted := use == "true" || require == "true" || verify == "true"
	switch mode = cmp.Or(map[string]string{
		"disable": "DISABLED", "false": "DISABLED", "trust": "REQUIRED", "verify-ca": "VERIFY_CA", "verify-full": "VERIFY_IDENTITY", "true": "VERIFY_IDENTITY",
	}[mode], mode); {
	case wrong != nil:
		return "", wrong
	case (mode == "DISABLED" || mode == "PREFERRED") && wanted, mode == "REQUIRED" && verify == "true", use == "false" && wanted:
		return "", errors.New("connection.url: the TLS parameters contradict each other: use only sslMode")
	case mode != "":
		return mode, nil
	case wanted && (verify == "false" || trust == "true" && verify == ""):
		return "REQUIRED", nil
	case wanted && anyName == "true":
		return "VERIFY_CA", nil
	case wanted:
		return "VERIFY_IDENTITY", nil
	case use == "false" || a.scheme == "mariadb":
		return "DISABLED", nil
	}
	return "PREFERRED", nil
}

// mysqlTLS applies the TLS parameters.
func mysqlTLS(a *address, host string, config *mysql.Config) error {
	mode, err := mysqlMode(a)
	if err != nil {
		return err
	}
	c := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12, InsecureSkipVerify: mode != "VERIFY_IDENTITY"}
	if err := cmp.Or(mysqlVersions(a, c), mysqlCertificates(a, c)); err != nil {
		return err
	}
	if !strings.HasPrefix(mode, "VERIFY") && c.RootCAs != nil || mode == "DISABLED" && c.Certificates != nil {
		return errors.New("connection.url: the certificates would not be used: set sslMode=VERIFY_IDENTITY or VERIFY_CA")
	}
	if mode == "VERIFY_CA" {
		c.VerifyConnection = func(s tls.ConnectionState) error {
			others := x509.NewCertPool()
			for _, certificate := range s.PeerCertificates[1:] {
				others.AddCert(certificate)
			}
			_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: c.RootCAs, Intermediates: others})
			return err
		}
	}
	if mode != "DISABLED" {
		config.TLS, config.AllowFallbackToPlaintext = c, mode == "PREFERRED"
	}
	return nil
}

// mysqlVersions applies the lists of TLS versions. Versions before 1.2 are never used.
func mysqlVersions(a *address, c *tls.Config) error {
	for _, name := range []string{"tlsVersions", "enabledTLSProtocols", "enabledSslProtocolSuites"} {
		list := strings.FieldsFunc(a.take(name), func(r rune) bool { return r == ',' || r == ' ' })
		switch old, current := slices.Contains(list, "TLSv1.2"), slices.Contains(list, "TLSv1.3"); {
		case len(list) == 0 || old && current:
		case current:
			c.MinVersion = tls.VersionTLS13
		case old:
			c.MaxVersion = tls.VersionTLS12
		default:
			return fmt.Errorf("connection.url: the parameter %s must include TLSv1.2 or TLSv1.3", name)
		}
	}
	return nil
}

// mysqlCertificates loads the CA certificates and the client's certificate.
func mysqlCertificates(a *address, c *tls.Config) error {
	if authority := a.take("serverSslCert"); authority != "" {
		text := []byte(authority)
		if !strings.HasPrefix(authority, "-----BEGIN") {
			var err error
			text, err = pemfile.Read(os.ReadFile, authority)
			if err != nil {
				return fmt.Errorf("connection.url: serverSslCert: %w", err)
			}
		}
		var found bool
		c.RootCAs, found = pemfile.Pool(text)
		if !found {
			return errors.New("connection.url: serverSslCert contains no PEM certificate")
		}
	}
	if certificate, key := a.take("sslcert"), a.take("sslkey"); certificate != "" || key != "" {
		pair, err := pemfile.LoadKeyPair(os.ReadFile, certificate, key)
		if err != nil {
			return fmt.Errorf("connection.url: sslcert and sslkey: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return nil
}
