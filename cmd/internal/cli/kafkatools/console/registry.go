package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/clients"
	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/httpclient/jsonapi"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// registry converts between JSON and the wire format, as Confluent's readers and formatters do.
type registry struct {
	*serde.Registry
	properties tool.Properties
	url        string
	http       *http.Client
	plain      map[*serde.Codec]*serde.Codec
}

// plainCodecsMax limits the cache of codecs without logical types.
const plainCodecsMax = 1000

// openRegistry returns a client for an address in schema.registry.url.
func openRegistry(p tool.Properties) (*registry, error) {
	address := firstReachable(strings.Split(get(p, "schema.registry.url", "http://localhost:8081"), ","))
	u, err := url.Parse(strings.TrimSuffix(strings.TrimSpace(address), "/"))
	if err != nil || u.Host == "" {
		return nil, fmt.Errorf("invalid value %q for schema.registry.url: must be http://host:port", redact.URL(address))
	}
	security, err := admin.NewServiceSecurity(p)
	if err != nil {
		return nil, err
	}
	r := &registry{properties: p, url: u.String(), plain: map[*serde.Codec]*serde.Codec{}}
	r.http = httpclient.Over(authorizing{security.Authorization, security.Transport()}, time.Minute)
	r.Registry, err = serde.NewRegistry(serde.Config{URL: r.url, HTTP: r.http, IgnoreRules: isTrue(p, serde.IgnoreRulesProperty)})
	return r, err
}

// firstReachable returns the first URL whose server accepts a connection, or else the first URL.
func firstReachable(addresses []string) string {
	for _, address := range addresses {
		u, err := url.Parse(strings.TrimSpace(address))
		if err != nil || u.Host == "" || len(addresses) == 1 {
			return address
		}
		if conn, err := net.DialTimeout("tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)), 5*time.Second); err == nil {
			_ = conn.Close()
			return address
		}
	}
	return addresses[0]
}

// authorizing adds the Authorization header to requests.
type authorizing struct {
	header func() (string, error) // nil without credentials
	next   http.RoundTripper
}

func (a authorizing) RoundTrip(req *http.Request) (*http.Response, error) {
	if a.header != nil {
		header, err := a.header()
		if err != nil {
			return nil, err
		}
		req = req.Clone(req.Context())
		req.Header.Set("Authorization", header)
	}
	return a.next.RoundTrip(req)
}

// codec returns the codec of a schema. Confluent's tools show the underlying type of an Avro logical
// type, such as the number of a date, so the codec ignores logical types.
func (r *registry) codec(ctx context.Context, id serde.ID) (*serde.Codec, error) {
	codec, err := r.Codec(ctx, id)
	if err != nil {
		return nil, err
	}
	avro, ok := codec.Schema().(*schema.AvroSchema)
	if !ok || r.plain[codec] != nil {
		return cmp.Or(r.plain[codec], codec), nil
	}
	parsed, err := schema.Parse(schema.Avro, strings.ReplaceAll(avro.Format("resolved"), `"logicalType":`, `"ignoredLogicalType":`))
	if err != nil {
		return nil, err
	}
	if len(r.plain) >= plainCodecsMax {
		clear(r.plain)
	}
	r.plain[codec], err = serde.NewCodec(parsed)
	return r.plain[codec], err
}

// decode is a decoder.
func (r *registry) decode(data, header []byte) ([]byte, error) {
	id, payload, err := serde.Split(data, header)
	if err != nil {
		return nil, tool.Failf("Unknown magic byte! The record was not written with a schema: %v", err)
	}
	codec, err := r.codec(context.Background(), id)
	if err != nil {
		return nil, err
	}
	return codec.ToJSON(payload)
}

// encoder returns the encoder of a field, which is "key" or "value".
func (r *registry) encoder(ctx context.Context, kind schema.Type, topic, field string) (encoder, error) {
	id, err := r.schemaID(ctx, kind, topic, field)
	if err != nil {
		return nil, err
	}
	registered, err := r.Codec(ctx, id)
	if err == nil {
		err = registered.CheckWritable()
	}
	if err != nil {
		return nil, err
	}
	codec, err := r.codec(ctx, id)
	if name := r.properties[field+".schema.full.name"]; err == nil && name != "" {
		codec, err = codec.ForMessage(name)
	}
	return func(text []byte) ([]byte, error) {
		payload, err := codec.FromJSON(text)
		return append(id.Append(nil), payload...), err
	}, err
}

// definition is a schema to register or look up.
type definition struct {
	Schema     string
	Type       schema.Type
	References []schema.Reference
}

func (r *registry) schemaID(ctx context.Context, kind schema.Type, topic, field string) (id serde.ID, err error) {
	p, subject := r.properties, topic+"-"+field
	if text, ok := p[field+".schema.id"]; ok {
		n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
		if err != nil {
			return id, fmt.Errorf("invalid value %q for %s.schema.id: must be a number", text, field)
		}
		return serde.ID{Number: int32(n)}, nil
	}
	d := definition{Schema: p[field+".schema"], Type: kind}
	if file := p[field+".schema.file"]; file != "" {
		if d.Schema, err = tool.ReadText(file); err != nil {
			return id, err
		}
	}
	if text := p[field+".refs"]; text != "" && json.Unmarshal([]byte(text), &d.References) != nil {
		return id, fmt.Errorf(`%s.refs must have the form [{"name": …, "subject": …, "version": …}]`, field)
	}
	register := !strings.EqualFold(get(p, "auto.register.schemas", get(p, "auto.register", "true")), "false")
	latest := isTrue(p, "use.latest.version") && (!register || d.Schema == "")
	if d.Schema == "" && !latest {
		return id, tool.Failf("Must provide the %s schema in either %[1]s.schema, %[1]s.schema.id, or %[1]s.schema.file", field)
	}
	if strategy := clients.ClassName(p[field+".subject.name.strategy"]); strategy != "" && strategy != "TopicNameStrategy" {
		if subject, err = recordSubject(strategy, topic, d); err != nil {
			return id, err
		}
	}
	switch {
	case latest:
		version, err := r.Version(ctx, subject, -1)
		if err != nil {
			return id, fmt.Errorf("cannot get the latest schema of %s: %w", subject, err)
		}
		return version.ID, nil
	case register:
		id, err = r.Register(ctx, subject, kind, d.Schema, d.References...)
	default:
		id, err = r.lookUp(ctx, subject, d)
	}
	if err != nil {
		return id, fmt.Errorf("cannot use the %s schema in subject %s: %w", field, subject, err)
	}
	return id, nil
}

// recordSubject returns the subject of a strategy that uses the name of an Avro record or the title
// of a JSON Schema.
func recordSubject(strategy, topic string, d definition) (string, error) {
	var names struct{ Namespace, Name, Title string }
	_ = json.Unmarshal([]byte(d.Schema), &names) // a schema without a name is reported below
	name := cmp.Or(names.Name, names.Title)
	if names.Namespace != "" && !strings.Contains(name, ".") {
		name = names.Namespace + "." + name
	}
	switch {
	case name != "" && strategy == "RecordNameStrategy":
		return name, nil
	case name != "" && strategy == "TopicRecordNameStrategy":
		return topic + "-" + name, nil
	}
	return "", fmt.Errorf("the subject name strategy %s is not supported for this schema: register the schema, and pass its ID instead", strategy)
}

// lookUp returns the ID of a schema that is registered already.
func (r *registry) lookUp(ctx context.Context, subject string, d definition) (id serde.ID, err error) {
	client := registryclient.Client{Endpoint: jsonapi.Endpoint{Name: "the registry", URL: r.url, HTTP: r.http}}
	wanted := registryclient.Schema{Schema: d.Schema, Type: string(d.Type)}
	for _, reference := range d.References {
		wanted.References = append(wanted.References, registryclient.Reference(reference))
	}
	found, err := client.LookUp(ctx, subject, wanted, false)
	return serde.ID{Number: int32(found.ID)}, err
}
