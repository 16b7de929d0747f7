package api

import (
	"cmp"
	"errors"
	"slices"

	"github.com/moldau/moldau/registry/internal/store"
	"github.com/moldau/moldau/serde/schema"
)

func listVersions(c *call) (any, error) {
	filter := c.filter()
	if !c.api.Store.HasSubject(c.subject(), filter != store.Live) {
		return nil, c.api.Store.NotFound(c.subject(), 0, filter != store.Live)
	}
	negative := c.on("deletedAsNegative")
	if negative {
		filter = store.WithDeleted
	}
	var out []int32
	for _, one := range c.api.Store.Versions(c.subject(), filter) {
		if negative && one.Deleted {
			out = append(out, -one.Version)
			continue
		}
		out = append(out, one.Version)
	}
	return page(c, out, 0)
}

// found returns the version that the path refers to.
func (c *call) found(deleted bool) (*store.Schema, error) {
	if c.foundVersion != nil {
		return c.foundVersion, nil
	}
	version, err := c.version()
	if err != nil {
		return nil, err
	}
	one, err := c.visible(c.api.Store.VersionAnywhere(c.subject(), version, deleted))
	if err != nil {
		return nil, err
	}
	if one == nil {
		return nil, c.api.Store.NotFound(c.subject(), version, deleted)
	}
	if c.restricted { // others look again after a change of the leader
		c.foundVersion = one
	}
	return one, nil
}

func getVersion(c *call) (any, error) {
	one, err := c.found(c.on("deleted"))
	if err != nil {
		return nil, err
	}
	return c.entity(one)
}

func getVersionText(c *call) (any, error) {
	one, err := c.found(c.on("deleted"))
	if err != nil {
		return nil, err
	}
	e, err := c.entity(one)
	if err != nil {
		return nil, err
	}
	return rawText(e.Schema), nil
}

// referencedBy lists the IDs of the schemas that reference a version.
func referencedBy(c *call) (any, error) {
	one, err := c.found(true)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, by := range c.api.Store.ReferencedBy(one.Subject, one.Version, c.on("deleted")) {
		ids = append(ids, by.ID)
	}
	slices.Sort(ids)
	return page(c, slices.Compact(ids), schemasMax)
}

// registration is the response to a registration request.
type registration struct {
	ID         int32              `json:"id"`
	Version    int32              `json:"version,omitempty"`
	GUID       string             `json:"guid,omitempty"`
	Type       schema.Type        `json:"schemaType,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   *schema.Metadata   `json:"metadata,omitempty"`
	Rules      *schema.RuleSet    `json:"ruleSet,omitempty"`
	Schema     string             `json:"schema,omitempty"`
	Timestamp  int64              `json:"ts,omitempty"`
	Deleted    bool               `json:"deleted"`
}

// registration builds the response to a registration. It includes the schema only if the schema
// differs from the request. Clients cache a returned schema instead of the one they sent, and its
// form may differ.
func (c *call) registration(one *store.Schema, requested *store.Candidate) (any, error) {
	short := registration{ID: one.ID, Version: one.Version, GUID: one.GUID.String(), Timestamp: one.Timestamp}
	if c.query().Get("format") == "" && one.Asked(requested) {
		return short, nil
	}
	e, err := c.entity(one)
	if err != nil {
		return nil, err
	}
	return registration{e.ID, e.Version, e.GUID, e.Type, e.References, e.Metadata, e.Rules, e.Schema, e.Timestamp, e.Deleted}, nil
}

// lookUpBytesMax is the size of the largest schema that is looked up before the request goes to the
// leader. Parsing a 1 MB schema twice takes a second.
const lookUpBytesMax = 128 << 10

// registered handles a registration of a schema that already exists. Any instance can do this,
// because nothing is written.
func registered(c *call) (any, error) {
	candidate, err := c.candidate()
	if err != nil {
		return nil, err
	}
	if err := store.CheckRules(candidate.Rules); err != nil {
		return nil, err
	}
	if !store.ValidName(candidate.Subject, false) {
		return nil, store.InvalidSubject(candidate.Subject)
	}
	if len(candidate.Text) > lookUpBytesMax {
		return nil, nil
	}
	var found *store.Schema
	err = c.parsing(c.api.Store.CheckBytes(&candidate, nil), func() (err error) {
		found, err = c.api.Store.Registered(candidate)
		return err
	})
	if found == nil || err != nil {
		return nil, err
	}
	return c.registration(found, &candidate)
}

func register(c *call) (any, error) {
	candidate, err := c.candidate()
	if err != nil {
		return nil, err
	}
	return c.register(candidate)
}

// triesMax is the maximum number of attempts at a registration that conflicts with the writes of
// another instance that also considers itself the leader.
const triesMax = 3

func (c *call) register(candidate store.Candidate) (any, error) {
	if !c.on("force") && c.api.Store.ChecksAllVersions(&candidate) { // the check must not delay other changes
		olders := c.api.Store.Versions(candidate.Subject, store.Live)
		err := c.parsing(c.api.Store.CheckBytes(&candidate, olders), func() error {
			c.api.Store.Rehearse(&candidate)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	for range triesMax {
		var one *store.Schema
		err := c.api.Core.Change(c.Context(), func() (records []store.Record, err error) {
			olders := c.api.Store.Versions(candidate.Subject, store.Live)
			err = c.parsing(c.api.Store.CheckBytes(&candidate, olders), func() (err error) {
				one, records, err = c.api.Store.Register(candidate, c.on("force"))
				return err
			})
			return records, err
		})
		if err != nil {
			return nil, err
		}
		if kept := c.api.Store.Version(one.Subject, one.Version, false); kept != nil && kept.ID == one.ID && kept.GUID == one.GUID && kept.Text == one.Text {
			return c.registration(kept, &candidate)
		}
	}
	return nil, errors.New("another instance is writing concurrently")
}

func deleteVersion(c *call) (any, error) {
	version, err := c.version()
	if err != nil {
		return nil, err
	}
	var deleted int32
	err = c.api.Core.Change(c.Context(), func() (records []store.Record, err error) {
		deleted, records, err = c.api.Store.DeleteVersion(c.subject(), version, c.on("permanent"))
		return records, err
	})
	return deleted, err
}

// changeTags registers a version again with different metadata and rules.
func changeTags(c *call) (any, error) {
	var change struct {
		NewVersion int32            `json:"newVersion"`
		Add        []any            `json:"tagsToAdd"`
		Remove     []any            `json:"tagsToRemove"`
		Metadata   *schema.Metadata `json:"metadata"`
		Rules      *schema.RuleSet  `json:"ruleSet"`
		Merge      *schema.RuleSet  `json:"rulesToMerge"`
		Without    []string         `json:"rulesToRemove"`
	}
	one, err := c.found(false)
	if err == nil {
		err = c.into(&change)
	}
	switch {
	case err != nil:
		return nil, err
	case len(change.Add)+len(change.Remove) > 0:
		return nil, &store.Error{Code: 42205, Message: "changing tags inside a schema is not supported: register the schema text with its tags"}
	case change.Rules != nil && (change.Merge != nil || change.Without != nil):
		return nil, &store.Error{Code: 42210, Message: "ruleSet should be omitted if specifying rulesToMerge or rulesToRemove"}
	}
	for _, rules := range []*schema.RuleSet{change.Rules, change.Merge} {
		if err := store.CheckRules(rules); err != nil {
			return nil, err
		}
	}
	candidate := store.Candidate{
		Subject: one.Subject, Version: cmp.Or(change.NewVersion, store.Latest), ID: -1, Type: one.Type, Text: one.Text, References: one.References,
		Metadata: cmp.Or(change.Metadata, one.Metadata), Rules: change.Rules,
	}
	if change.Rules == nil {
		candidate.Rules = store.ChangeRules(one.Rules, change.Merge, change.Without)
	}
	return c.register(candidate)
}
