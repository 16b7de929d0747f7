// Package servicenow implements the source and the sink for ServiceNow's Table API.
//
// The source reads rows in the order of their modification time and sys_id, and stays a fixed time
// behind the instance's clock. The sink gives every row a sys_id that depends only on the record, so
// a repeated delivery creates no second row.
package servicenow

import (
	"errors"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/connectors/internal/reread"
	"github.com/moldau/moldau/connect/sdk"
)

const (
	urlKey      = "servicenow.url"
	tableKey    = "servicenow.table"
	userKey     = "servicenow.user"
	passwordKey = "servicenow.password"
	clientKey   = "servicenow.oauth.client.id"
	secretKey   = "servicenow.oauth.client.secret"
	apiKeyKey   = "servicenow.api.key"
	timeoutKey  = "read.timeout.ms"
	retriesKey  = "retry.max.times"

	topicKey     = "kafka.topic"
	sinceKey     = "servicenow.since"
	queryKey     = "servicenow.query"
	fieldsKey    = "servicenow.fields"
	timestampKey = "servicenow.timestamp.field"
	pageRowsKey  = "batch.max.rows"
	intervalKey  = "poll.interval.s"
	delayKey     = "timestamp.delay.interval.ms"

	ignoreKey   = "servicenow.ignore.fields"
	roundingKey = "rounding.enabled"
)

// Source returns the connector that polls a table.
func Source() *sdk.Connector {
	const group = "Source"
	return connector(sdk.Connector{
		Name: "servicenow-source", Kind: sdk.Source, About: "polls a ServiceNow table for new and changed rows",
		Classes: []string{"io.confluent.connect.servicenow.ServiceNowSourceConnector"}, OpenSource: openSource,
		Config: []sdk.Key{
			{Name: topicKey, Need: true, Group: group, Doc: "The topic."},
			hosted.SinceKey(sinceKey),
			{Name: queryKey, Check: checkQuery, Group: group, Doc: "An encoded query that the rows must match, such as active=true."},
			{Name: fieldsKey, Type: sdk.List, Group: group, Doc: "The fields to read. By default, all fields are read."},
			{Name: timestampKey, Default: "sys_updated_on", Check: checkName, Group: group, Doc: "The field that holds the modification time."},
			{Name: pageRowsKey, Type: sdk.Number, Default: "1000", Min: 1, Max: 100000, Group: group, Doc: "The maximum number of rows in a response. ServiceNow cancels a request after 60 seconds."},
			{Name: intervalKey, Type: sdk.Number, Default: "30", Min: 1, Max: math.MaxInt32, Group: group, Doc: "The time between two polls, in seconds."},
			{Name: delayKey, Type: sdk.Long, Default: "30000", Max: math.MaxInt32, Group: group, Doc: "The minimum age of a change, in milliseconds. It must exceed the time that a change takes to become visible."},
			reread.Key(group),
		},
	})
}

// Sink returns the connector that writes records to a table.
func Sink() *sdk.Connector {
	return connector(sdk.Connector{
		Name: "servicenow-sink", Kind: sdk.Sink, About: "writes records to a ServiceNow table",
		Classes: []string{"io.confluent.connect.servicenow.ServiceNowSinkConnector"}, OpenSink: openSink, Copy: copyOf,
		Config: []sdk.Key{
			{Name: inFlightKey, Type: sdk.Number, Default: "4", Min: 1, Max: 64, Group: "Sink",
				Doc: "The maximum number of concurrent requests per task. The records of a partition are sent one at " +
					"a time."},
			{Name: ignoreKey, Type: sdk.List, Group: "Sink", Doc: "The fields to omit."},
			{Name: roundingKey, Type: sdk.Bool, Default: "false", Group: "Sink",
				Doc: "Whether to drop the fraction of a second instead of rejecting the record."},
		},
	})
}

// connector adds the connection properties to c.
func connector(c sdk.Connector) *sdk.Connector {
	const group = "Connection"
	c.Check, c.NoEffect, c.Always = check, []string{"connection.timeout.ms", "write.timeout.ms", "reporter."}, map[string]string{"proxy.url": ""}
	c.Config = slices.Concat([]sdk.Key{
		{Name: urlKey, Need: true, Check: hosted.CheckURL, Group: group, Doc: "The URL of the instance, such as https://example.service-now.com."},
		{Name: tableKey, Need: true, Check: checkName, Group: group, Doc: "The name of the table, such as incident."},
		{Name: userKey, Also: []string{"servicenow.username"}, Group: group, Doc: "The user."},
		{Name: passwordKey, Type: sdk.Password, Group: group, Doc: "The user's password."},
		{Name: clientKey, Group: group, Doc: "The OAuth client. It selects the password grant if a user is set, and otherwise client credentials."},
		{Name: secretKey, Type: sdk.Password, Group: group, Doc: "The secret of the OAuth client."},
		{Name: apiKeyKey, Type: sdk.Password, Group: group, Doc: "A REST API key, instead of a user or an OAuth client."},
		{Name: timeoutKey, Type: sdk.Long, Default: "70000", Min: 1, Max: math.MaxInt32, Group: group, Doc: "The timeout of a request, in milliseconds."},
		{Name: retriesKey, Type: sdk.Number, Default: "3", Max: 1000, Group: group, Doc: "How often to repeat a request after a transient error."},
	}, c.Config)
	return &c
}

func checkName(name string) error {
	if !regexp.MustCompile(`^[a-z0-9_]+$`).MatchString(name) {
		return errors.New("must be a name of lower-case letters, digits and underscores, not a label")
	}
	return nil
}

func checkQuery(query string) error {
	if regexp.MustCompile(`(^|\^)(NQ|EQ|ORDERBY|GROUPBY)|^\^?OR`).MatchString(query) || strings.HasSuffix(query, "^") {
		return errors.New("must contain only conditions, joined by ^ or ^OR: remove NQ, EQ, ORDERBY and GROUPBY")
	}
	return nil
}
