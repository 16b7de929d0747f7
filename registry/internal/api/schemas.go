package api

import (
	"encoding/hex"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/registry/internal/store"
	"github.com/moldau/moldau/serde/schema"
)

// schemasMax is the maximum number of schemas in one listing.
const schemasMax = 1000

func listSchemas(c *call) (any, error) {
	filter := store.Live
	if c.on("deleted") {
		filter = store.WithDeleted
	}
	listed := c.api.Store.Schemas(c.query().Get("subjectPrefix"), filter, c.on("latestOnly"), c.on("aliases"))
	if kind := c.query().Get("ruleType"); kind != "" {
		listed = slices.DeleteFunc(listed, func(l store.Listed) bool { return !hasRule(l.Rules, kind) })
	}
	if c.restricted {
		var err error
		if listed, err = c.permittedSchemas(listed); err != nil {
			return nil, err
		}
	}
	listed, err := page(c, listed, schemasMax)
	if err != nil {
		return nil, err
	}
	return entityList{c, listed}, nil
}

func hasRule(rules *schema.RuleSet, kind string) bool {
	return rules != nil && slices.ContainsFunc(slices.Concat(rules.MigrationRules, rules.DomainRules, rules.EncodingRules), func(r schema.Rule) bool { return r.Type == kind })
}

// id returns the schema ID in the path.
func (c *call) id() (int32, error) {
	n, err := strconv.ParseInt(c.PathValue("id"), 10, 32)
	if err != nil {
		return 0, &store.Error{Code: http.StatusNotFound, Message: "HTTP 404 Not Found"}
	}
	return int32(n), nil
}

// schemaOfID returns a version that has the ID in the path.
func (c *call) schemaOfID() (*store.Schema, error) {
	id, err := c.id()
	if err != nil {
		return nil, err
	}
	one := c.api.Store.ByID(id, c.subjectParam())
	if one == nil {
		return nil, store.NoID(id)
	}
	return one, nil
}

func getID(c *call) (any, error) {
	one, err := c.schemaOfID()
	if err != nil {
		return nil, err
	}
	e, err := c.entity(one)
	if err != nil {
		return nil, err
	}
	e.ID = 0
	permitted, err := c.permitted([]string{one.Subject})
	if err != nil {
		return nil, err
	}
	if !c.query().Has("subject") || len(permitted) == 0 {
		e.Subject, e.Version = "", 0
	}
	if c.on("fetchMaxId") {
		e.MaxID = c.api.Store.MaxID(one.Subject)
	}
	return e, nil
}

func getIDText(c *call) (any, error) {
	one, err := c.schemaOfID()
	if err != nil {
		return nil, err
	}
	e, err := c.entity(one)
	if err != nil {
		return nil, err
	}
	return rawText(e.Schema), nil
}

// versionsWithID returns the subject versions that have the ID in the path.
func (c *call) versionsWithID() ([]*store.Schema, error) {
	id, err := c.id()
	if err != nil {
		return nil, err
	}
	versions, ok := c.api.Store.VersionsOfID(id, c.subjectParam(), c.on("deleted"))
	if !ok {
		return nil, &store.Error{Code: 40403, Message: "Schema not found"}
	}
	permitted, err := c.permitted(c.subjectsWithID(id, c.subjectParam()))
	hidden := func(v *store.Schema) bool { return c.restricted && !slices.Contains(permitted, v.Subject) }
	return slices.DeleteFunc(versions, hidden), err
}

func subjectsOfID(c *call) (any, error) {
	versions, err := c.versionsWithID()
	if err != nil {
		return nil, err
	}
	var out []string
	for _, one := range versions {
		out = append(out, one.Subject)
	}
	return page(c, out, 0)
}

func versionsOfID(c *call) (any, error) {
	versions, err := c.versionsWithID()
	if err != nil {
		return nil, err
	}
	type subjectVersion struct {
		Subject string `json:"subject"`
		Version int32  `json:"version"`
	}
	var out []subjectVersion
	for _, one := range versions {
		out = append(out, subjectVersion{one.Subject, one.Version})
	}
	return page(c, out, 0)
}

// contextIDs returns the IDs of the GUID in the path.
func (c *call) contextIDs() []store.ContextID {
	var guid schema.GUID
	raw, err := hex.DecodeString(strings.ReplaceAll(c.PathValue("guid"), "-", ""))
	if err != nil || len(raw) != len(guid) {
		return nil
	}
	return c.api.Store.ByGUID(schema.GUID(raw))
}

func getGUID(c *call) (any, error) {
	ids := c.contextIDs()
	if len(ids) == 0 {
		return nil, store.NoID(c.PathValue("guid"))
	}
	one := c.api.Store.ByID(ids[0].ID, ":"+ids[0].Context+":")
	if one == nil {
		return nil, store.NoID(c.PathValue("guid"))
	}
	e, err := c.entity(one)
	if err != nil {
		return nil, err
	}
	e.Subject, e.Version, e.ID = "", 0, 0
	return e, nil
}

func idsOfGUID(c *call) (any, error) { return page(c, c.contextIDs(), 0) }
