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

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/tabular"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
)

// The prefixes of the properties for one table, and of the table properties of new tables.
const (
	tablePrefix  = "iceberg.table."
	roundKey     = "iceberg.tables.round-values"
	numericKey   = "iceberg.tables.numeric-times"
	createPrefix = "iceberg.tables.auto-create-props."
)

// The properties for upserts and maintenance.
const (
	upsertKey      = "iceberg.tables.upsert-mode-enabled"
	cdcFieldKey    = "iceberg.tables.cdc-field"
	truncateKey    = "iceberg.tables.truncate-enabled"
	placeholderKey = "unavailable.value.placeholder"
	expireKey      = "iceberg.tables.expire-snapshots-enabled"
	compactKey     = "iceberg.tables.compaction-enabled"
	deleteFilesKey = "iceberg.tables.delete-files"
)

// The values of deleteFilesKey.
const deletesAuto, deletesPosition, deletesEquality = "auto", "position", "equality"

// Sink returns the connector that writes records to the Iceberg tables of an external catalog.
func Sink() *sdk.Connector { return SinkWith(nil) }

// SinkWith is like Sink, but the connector can also write to a built-in catalog, unless that is nil.
func SinkWith(b *Builtin) *sdk.Connector {
	return &sdk.Connector{
		Name: "iceberg-sink", Classes: []string{"org.apache.iceberg.connect.IcebergSinkConnector", "io.tabular.iceberg.connect.IcebergSinkConnector"}, Kind: sdk.Sink,
		Paths:  paths,
		About:  "appends, upserts and deletes rows in the Apache Iceberg tables of a REST catalog",
		Config: slices.Concat(catalogKeys(), cloudKeys(), tableKeys()), Copy: copyOf,
		Always: map[string]string{
			catalogPrefix + "type": "rest", catalogPrefix + "catalog-impl": "org.apache.iceberg.rest.RESTCatalog",
			"iceberg.tables.write-props.write.format.default": "parquet",
		},
		NoEffect: []string{
			"iceberg.catalog", catalogPrefix + "io-impl", catalogPrefix + "token-refresh-enabled", catalogPrefix + "s3.staging-dir", "iceberg.kafka.", "iceberg.coordinator.", "iceberg.connect.group-id",
			"iceberg.control.topic", "iceberg.control.group-id", "iceberg.control.group-id-prefix", "iceberg.control.commit.timeout-ms", "iceberg.control.commit.threads",
			"iceberg.control.commit.max-consecutive-failures", "iceberg.tables.write-props.write.target-file-size-bytes",
			catalogPrefix + "gcs.project-id", catalogPrefix + "gcs.oauth2.token-expires-at", catalogPrefix + "gcs.channel.", catalogPrefix + "adls.read.", catalogPrefix + "adls.write.",
		},
		Accepts: func(key string) bool {
			return strings.HasPrefix(key, createPrefix) || strings.HasPrefix(key, catalogPrefix+"header.") || isAccountKey(key) ||
				strings.HasPrefix(key, tablePrefix) && slices.Contains([]string{"commit-branch", "id-columns", "partition-by", "route-regex"}, key[strings.LastIndexByte(key, '.')+1:])
		},
		Adapt:    adapt,
		Check:    b.check,
		Warn:     warn,
		OpenSink: b.openSink,
	}
}

func catalogKeys() []sdk.Key {
	return []sdk.Key{
		{Name: catalogPrefix + "uri", Check: checkURL, Group: "Catalog",
			Doc: "The URL of the REST catalog, without /v1. By default, the sink uses the worker's built-in catalog."},
		{Name: catalogPrefix + "warehouse", Group: "Catalog", Doc: "The warehouse to request from the catalog. For tables in the local file system, it must be a file: URL that contains them."},
		{Name: catalogPrefix + "prefix", Group: "Catalog", Doc: "The path prefix of the requests, if the catalog does not report it."},
		{Name: catalogPrefix + "token", Type: sdk.Password, Group: "Catalog", Doc: "A bearer token."},
		{Name: catalogPrefix + "credential", Type: sdk.Password, Group: "Catalog", Doc: "OAuth client credentials, as CLIENT_ID:SECRET."},
		{Name: catalogPrefix + "scope", Default: "catalog", Group: "Catalog", Doc: "The OAuth scope."},
		{Name: catalogPrefix + "oauth2-server-uri", Check: checkURL, Group: "Catalog", Doc: "The OAuth token endpoint. The default is the catalog's /v1/oauth/tokens."},
		{Name: catalogPrefix + "rest.auth.type", OneOf: []string{"none", "oauth2", "sigv4"}, Group: "Catalog", Doc: "The authentication type. The sink uses OAuth whenever a token or credentials are set."},
		{Name: catalogPrefix + "rest.sigv4-enabled", Type: sdk.Bool, Default: "false", Group: "Catalog", Doc: "Whether to sign requests with AWS SigV4, like iceberg.catalog.rest.auth.type=sigv4."},
		{Name: catalogPrefix + "rest.signing-name", Group: "Catalog", Doc: "The service name for SigV4. The default is glue or s3tables for their endpoints, and otherwise execute-api."},
		{Name: catalogPrefix + "rest.signing-region", Group: "Catalog", Doc: "The region for SigV4. The default comes from the endpoint, iceberg.catalog.client.region or the AWS configuration."},
		{Name: catalogPrefix + "rest.access-key-id", Group: "Catalog", Doc: "The access key ID for SigV4. By default, credentials come from the AWS default chain."},
		{Name: catalogPrefix + "rest.secret-access-key", Type: sdk.Password, Group: "Catalog", Doc: "The secret access key for SigV4."},
		{Name: catalogPrefix + "rest.session-token", Type: sdk.Password, Group: "Catalog", Doc: "The session token for SigV4."},
		{Name: "iceberg.request.timeout.ms", Type: sdk.Long, Default: "120000", Min: 1, Max: 1 << 40, Group: "Catalog", Doc: "The maximum duration of a request to the catalog or to the object store, in milliseconds."},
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
		flag("ignore-unknown-fields", "Whether to drop fields without a column instead of rejecting their records."),
		flag("replace-null-with-default", "Whether to write the default value of an optional field instead of null."),
		flag("round-values", "Whether to round a value that its column cannot hold instead of rejecting its record."),
		flag("numeric-times", "Whether a bare number is days in a date column, and milliseconds in a time column."),
		{Name: "iceberg.tables.default-partition-by", Group: "Tables", Doc: "The partition fields of new tables, such as region,day(created),bucket(id, 16)."},
		{Name: "iceberg.tables.default-id-columns", Type: sdk.List, Group: "Tables", Doc: "The identifier fields of new tables, and the key for upserts. The default key is the table's identifier fields, or the fields of the record key for a new table."},
		{Name: upsertKey, Type: sdk.Bool, Default: "false", Group: "Upserts", Doc: "Whether a record replaces the row with the same key. The sink then applies Debezium change events and tombstones."},
		{Name: cdcFieldKey, Group: "Upserts", Doc: "The field that holds the operation of a record: I, C, R, U or D. Setting it enables upserts."},
		{Name: truncateKey, Type: sdk.Bool, Group: "Upserts",
			Doc: "Whether to apply every truncate (true), or to stop at it (false). " +
				"By default, truncate.enabled decides."},
		{Name: placeholderKey, Default: tabular.DefaultPlaceholder, Group: "Upserts", Doc: "The source's placeholder for an unchanged TOAST value. The sink rejects an upsert that contains it."},
		{Name: deleteFilesKey, OneOf: []string{deletesAuto, deletesPosition, deletesEquality}, Default: deletesAuto,
			Group: "Upserts", Doc: "The kind of delete files. With auto, the sink writes position deletes " +
				"unless the table is too large or has a file that the sink cannot read."},
		{Name: compactKey, Type: sdk.Bool, Default: "true", Group: "Commits",
			Doc: "Whether to merge small files, remove deleted rows and convert equality deletes."},
		{Name: expireKey, Type: sdk.Bool, Default: "false", Group: "Commits", Doc: "Whether to expire snapshots and delete their files, according to each table's history.expire properties."},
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

func (b *Builtin) check(ctx context.Context, c *sdk.Config) []sdk.Problem {
	if wrong := b.checkConfig(c); wrong != nil {
		return wrong
	}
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
	catalog, storage, err := b.connect(ctx, &sdk.Task{Connector: c.Text("name"), Config: c, Now: time.Now})
	if denied := hasStatus(err, http.StatusUnauthorized, http.StatusForbidden); denied && signs(c) {
		return problem(catalogPrefix+"rest.access-key-id", fmt.Errorf("check the AWS credentials, their permissions, iceberg.catalog.rest.signing-name and iceberg.catalog.rest.signing-region: %w", err))
	} else if denied {
		return problem(catalogPrefix+"credential", fmt.Errorf("check iceberg.catalog.credential or iceberg.catalog.token, or set iceberg.catalog.rest.auth.type=sigv4 for AWS: %w", err))
	} else if err != nil {
		return problem(catalogPrefix+"uri", err)
	}
	defer catalog.client.Close()
	defer storage.close()
	for _, name := range r.tables {
		t, err := catalog.load(ctx, name)
		if catalog.isBuiltin && tables.IsReserved(string(name)) {
			err = errors.New("the namespaces topics and errors are reserved")
		}
		if errors.Is(err, errNoTable) && c.Bool("iceberg.tables.auto-create-enabled") {
			continue
		}
		if err == nil {
			_, _, err = name.describe(c, &t.Metadata)
		}
		if err == nil {
			err = storage.check(ctx, t)
		}
		if err != nil {
			return problem("iceberg.tables", fmt.Errorf("table %s: %w", name, err))
		}
	}
	return nil
}

func warn(_ context.Context, c *sdk.Config) []sdk.Problem {
	const key = catalogPrefix + "uri"
	if (signs(c) || c.Text(catalogPrefix+"credential")+c.Text(catalogPrefix+"token") != "") && hosted.CheckURL(c.Text(key)) != nil {
		return problem(key, errors.New("credentials are sent without encryption: use https://"))
	}
	return nil
}
