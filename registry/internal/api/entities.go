package api

import (
	"slices"

	"github.com/moldau/moldau/registry/internal/store"
	"github.com/moldau/moldau/serde/schema"
)

// body is a schema in a request.
type body struct {
	Version    *int32             `json:"version"`
	ID         *int32             `json:"id"`
	Type       schema.Type        `json:"schemaType"`
	References []schema.Reference `json:"references"`
	Metadata   *schema.Metadata   `json:"metadata"`
	Rules      *schema.RuleSet    `json:"ruleSet"`
	Schema     string             `json:"schema"`
}

// candidate decodes the schema in a request.
func (c *call) candidate() (store.Candidate, error) {
	b, err := decoded[body](c)
	if err != nil {
		return store.Candidate{}, err
	}
	out := store.Candidate{Subject: c.subject(), ID: -1, Type: b.Type, Text: b.Schema, References: b.References, Metadata: b.Metadata, Rules: b.Rules}
	if b.Version != nil {
		out.Version = *b.Version
	}
	if b.ID != nil {
		out.ID = *b.ID
	}
	config := c.api.Store.ConfigInScope(out.Subject)
	out.Normalize = c.on("normalize") || config.Normalize != nil && *config.Normalize
	return out, nil
}

// entity is a schema in a response. Empty fields are omitted.
type entity struct {
	Subject    string             `json:"subject,omitempty"`
	Version    int32              `json:"version,omitempty"`
	ID         int32              `json:"id,omitempty"`
	GUID       string             `json:"guid,omitempty"`
	Type       schema.Type        `json:"schemaType,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   *schema.Metadata   `json:"metadata,omitempty"`
	Rules      *schema.RuleSet    `json:"ruleSet,omitempty"`
	Schema     string             `json:"schema,omitempty"`
	Tags       []schema.Tagged    `json:"schemaTags,omitempty"`
	MaxID      int32              `json:"maxId,omitempty"`
	Timestamp  int64              `json:"ts,omitempty"`
	Deleted    bool               `json:"deleted"`
	Aliases    []string           `json:"aliases,omitempty"`
}

// entity returns a schema with the format and references that the request specifies.
func (c *call) entity(one *store.Schema) (*entity, error) {
	e := &entity{
		Subject: one.Subject, Version: one.Version, ID: one.ID, GUID: one.GUID.String(), Type: one.Type, References: one.References,
		Metadata: one.Metadata, Rules: one.Rules, Schema: one.Text, Timestamp: one.Timestamp, Deleted: one.Deleted,
	}
	if c.query().Get("format") != "" || c.query().Has("findTags") {
		textBytes := c.api.Store.TextBytes(one.Subject, one.Text, one.References)
		err := c.parsing(textBytes, func() error { return c.addParsed(e, one) })
		if err != nil {
			return nil, err
		}
	}
	if c.query().Get("referenceFormat") == "qualified" {
		e.References = one.Qualified()
	}
	return e, nil
}

// addParsed sets the fields of an entity that need the parsed schema.
func (c *call) addParsed(e *entity, one *store.Schema) error {
	parsed, err := c.api.Store.Parsed(one)
	if err != nil {
		return err
	}
	format := c.query().Get("format")
	if format != "" {
		e.Schema = parsed.Format(format)
	}
	wanted := c.query()["findTags"]
	if len(wanted) > 0 {
		isWanted := func(tag string) bool { return slices.Contains(wanted, tag) }
		e.Tags = slices.DeleteFunc(schema.TagsOf(parsed), func(t schema.Tagged) bool {
			return !isWanted("*") && !slices.ContainsFunc(t.Tags, isWanted)
		})
	}
	return nil
}
