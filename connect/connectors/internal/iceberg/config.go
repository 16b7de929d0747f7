package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
)

// The prefixes of the properties for one table, and of the table properties of new tables.
const (
	tablePrefix  = "iceberg.table."
	roundKey     = "iceberg.tables.round-values"
	createPrefix = "iceberg.tables.auto-create-props."
)

// Sink returns the connector that appends records to Iceberg tables.
func Sink() *sdk.Connector {
	return &sdk.Connector{
		Name: "iceberg-sink", Classes: []string{"org.apache.iceberg.connect.IcebergSinkConnector", "io.tabular.iceberg.connect.IcebergSinkConnector"}, Kind: sdk.Sink,
		About:  "appends records to the Apache Iceberg tables of a REST catalog",
		Config: append(catalogKeys(), tableKeys()...),
		Always: map[string]string{
			catalogPrefix + "type": "rest", catalogPrefix + "catalog-impl": "org.apache.iceberg.rest.RESTCatalog", catalogPrefix + "rest.sigv4-enabled": "false",
			"iceberg.tables.upsert-mode-enabled": "false", "iceberg.tables.cdc-field": "", "iceberg.tables.write-props.write.format.default": "parquet",
		},
		NoEffect: []string{
			"iceberg.catalog", catalogPrefix + "io-impl", catalogPrefix + "token-refresh-enabled", catalogPrefix + "s3.staging-dir", "iceberg.kafka.", "iceberg.coordinator.", "iceberg.connect.group-id",
			"iceberg.control.topic", "iceberg.control.group-id", "iceberg.control.group-id-prefix", "iceberg.control.commit.timeout-ms", "iceberg.control.commit.threads",
			"iceberg.control.commit.max-consecutive-failures", "iceberg.tables.write-props.write.target-file-size-bytes",
		},
		Accepts: func(key string) bool {
			return strings.HasPrefix(key, createPrefix) || strings.HasPrefix(key, catalogPrefix+"header.") ||
				strings.HasPrefix(key, tablePrefix) && slices.Contains([]string{"commit-branch", "id-columns", "partition-by", "route-regex"}, key[strings.LastIndexByte(key, '.')+1:])
		},
		Adapt: func(class string, values map[string]string) {
			if strings.Contains(class, "IcebergSink") {
				for _, key := range []string{"iceberg.tables.ignore-unknown-fields", roundKey} {
					values[key] = cmp.Or(values[key], "true")
				}
			}
		},
		Check:    check,
		Warn:     warn,
		OpenSink: openSink,
	}
}

func catalogKeys() []sdk.Key {
	return []sdk.Key{
		{Name: catalogPrefix + "uri", Need: true, Check: checkURL, Group: "Catalog", Doc: "The URL of the REST catalog, without /v1."},
		{Name: catalogPrefix + "warehouse", Group: "Catalog", Doc: "The warehouse to request from the catalog. For tables in the local file system, it must be a file: URL that contains them."},
		{Name: catalogPrefix + "prefix", Group: "Catalog", Doc: "The path prefix of the requests, if the catalog does not report it."},
		{Name: catalogPrefix + "token", Type: sdk.Password, Group: "Catalog", Doc: "A bearer token."},
		{Name: catalogPrefix + "credential", Type: sdk.Password, Group: "Catalog", Doc: "OAuth client credentials, as CLIENT_ID:SECRET."},
		{Name: catalogPrefix + "scope", Default: "catalog", Group: "Catalog", Doc: "The OAuth scope."},
		{Name: catalogPrefix + "oauth2-server-uri", Check: checkURL, Group: "Catalog", Doc: "The OAuth token endpoint. The default is the catalog's /v1/oauth/tokens."},
		{Name: catalogPrefix + "rest.auth.type", OneOf: []string{"none", "oauth2"}, Group: "Catalog", Doc: "The authentication type. The sink uses OAuth whenever a token or credentials are set."},
		{Name: "iceberg.request.timeout.ms", Type: sdk.Long, Default: "120000", Min: 1, Max: 1 << 40, Group: "Catalog", Doc: "The maximum duration of a request to the catalog or to S3, in milliseconds."},
		{Name: catalogPrefix + "client.region", Also: []string{catalogPrefix + "s3.region"}, Group: "S3", Doc: "The AWS region of the bucket."},
		{Name: catalogPrefix + "s3.endpoint", Check: checkURL, Group: "S3", Doc: "The URL of an S3-compatible server to use instead of Amazon S3."},
		{Name: catalogPrefix + "s3.path-style-access", Type: sdk.Bool, Default: "false", Group: "S3", Doc: "Whether to put the bucket in the URL path instead of the host name."},
		{Name: catalogPrefix + "s3.access-key-id", Group: "S3", Doc: "The access key ID. Credentials from the catalog take precedence. Without either, credentials come from the AWS default chain."},
		{Name: catalogPrefix + "s3.secret-access-key", Type: sdk.Password, Group: "S3", Doc: "The secret access key."},
		{Name: catalogPrefix + "s3.session-token", Type: sdk.Password, Group: "S3", Doc: "The session token of temporary credentials."},
		{Name: catalogPrefix + "s3.sse.type", OneOf: []string{"none", "s3", "kms"}, Group: "S3", Doc: "The server-side encryption to request."},
		{Name: catalogPrefix + "s3.sse.key", Group: "S3", Doc: "The ID of the KMS key."},
	}
}

func tableKeys() []sdk.Key {
	flag := func(name, doc string) sdk.Key {
		return sdk.Key{Name: "iceberg.tables." + name, Type: sdk.Bool, Default: "false", Group: "Tables", Doc: doc}
	}
	return []sdk.Key{
		{Name: "iceberg.tables", Type: sdk.List, Group: "Tables", Doc: "The tables, as NAMESPACE.TABLE. Every table receives every record, unless iceberg.tables.route-field is set."},
		{Name: "iceberg.tables.route-field", Group: "Tables", Doc: "The field whose value selects the tables of a record, by iceberg.table.NAME.route-regex."},
		flag("dynamic-enabled", "Whether the route field holds the name of the table."),
		flag("auto-create-enabled", "Whether to create missing tables and namespaces."),
		flag("evolve-schema-enabled", "Whether to add columns, widen them and make them optional."),
		flag("schema-force-optional", "Whether new columns are optional even if their fields are required."),
		flag("schema-case-insensitive", "Whether fields match columns regardless of case."),
		flag("ignore-unknown-fields", "Whether to drop fields without a column instead of rejecting their records. The default is true for the Java class names."),
		flag("replace-null-with-default", "Whether to write the default value of an optional field instead of null."),
		flag("round-values", "Whether to round a value that its column cannot hold exactly instead of rejecting its record. The default is true for the Java class names."),
		{Name: "iceberg.tables.default-partition-by", Group: "Tables", Doc: "The partition fields of new tables, such as region,day(created),bucket(id, 16)."},
		{Name: "iceberg.tables.default-id-columns", Type: sdk.List, Group: "Tables", Doc: "The identifier fields of new tables. The sink does not use them for upserts."},
		{Name: "iceberg.tables.default-commit-branch", Default: mainBranch, Group: "Commits", Doc: "The branch to commit to."},
		{Name: "iceberg.control.commit.interval-ms", Type: sdk.Long, Default: "300000", Min: 0, Max: 1 << 40, Group: "Commits", Doc: "How long a task buffers records before it commits them, in milliseconds."},
		{Name: "iceberg.buffer.bytes", Type: sdk.Long, Default: "134217728", Min: 1, Max: 1 << 32, Group: "Commits", Doc: "The size of the buffered records at which a task commits early, in bytes."},
	}
}

func checkURL(text string) error {
	if u, err := url.Parse(text); text != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return errors.New("must be a URL that starts with https:// or http://; only REST catalogs are supported")
	}
	return nil
}

func splitList(text string) (parts []string) {
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

func problem(key string, err error) []sdk.Problem {
	return []sdk.Problem{{Key: key, Text: err.Error()}}
}

func check(ctx context.Context, c *sdk.Config) []sdk.Problem {
	r, wrong := newRouter(c)
	if wrong != nil {
		return wrong
	}
	for _, key := range sdk.SortedKeys(c.Map()) {
		if _, err := parsePartitionBy(c.Text(key)); err != nil && strings.HasSuffix(key, "partition-by") {
			return problem(key, err)
		}
	}
	if key := createPrefix + "format-version"; cmp.Or(strings.TrimSpace(c.Text(key)), "2") != "2" {
		return problem(key, errors.New("only format version 2 is supported"))
	}
	catalog, err := openCatalog(ctx, c, time.Now)
	if hasStatus(err, http.StatusUnauthorized, http.StatusForbidden) {
		return problem(catalogPrefix+"credential", fmt.Errorf("check iceberg.catalog.credential or iceberg.catalog.token: %w", err))
	} else if err != nil {
		return problem(catalogPrefix+"uri", err)
	}
	defer catalog.client.Close()
	for _, name := range r.tables {
		t, err := catalog.load(ctx, name)
		if errors.Is(err, errNoTable) && c.Bool("iceberg.tables.auto-create-enabled") {
			continue
		}
		if err == nil {
			_, err = t.Metadata.layout()
		}
		if err == nil {
			_, err = newStorage(c, catalog).resolve(t.Metadata.path("data", ""))
		}
		if err != nil {
			return problem("iceberg.tables", fmt.Errorf("table %s: %w", name, err))
		}
	}
	return nil
}

func warn(_ context.Context, c *sdk.Config) []sdk.Problem {
	const key = catalogPrefix + "uri"
	if c.Text(catalogPrefix+"credential")+c.Text(catalogPrefix+"token") != "" && hosted.CheckURL(c.Text(key)) != nil {
		return problem(key, errors.New("credentials are sent without encryption: use https://"))
	}
	return nil
}
