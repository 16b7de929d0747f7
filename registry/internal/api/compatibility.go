package api

import (
	"errors"

	"github.com/moldau/moldau/registry/internal/store"
)

// checkResult is the response to a compatibility check.
type checkResult struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages,omitempty"`
}

// emptyCheckResult is a checkResult that includes the messages field even though it is empty.
type emptyCheckResult struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages"`
}

// checkOne checks a schema against one version of a subject.
func checkOne(c *call) (any, error) {
	version, err := c.version()
	if err != nil {
		return nil, err
	}
	var olders []*store.Schema
	if one := c.api.Store.Version(c.subject(), version, false); one != nil {
		olders = []*store.Schema{one}
	} else if version != store.Latest {
		return nil, store.NoVersion(version) // even if the subject does not exist
	}
	return c.check(olders)
}

// checkAll checks a schema as a registration would.
func checkAll(c *call) (any, error) { return c.check(c.api.Store.Versions(c.subject(), store.Live)) }

func (c *call) check(olders []*store.Schema) (any, error) {
	candidate, err := c.candidate()
	if err != nil {
		return nil, err
	}
	var messages []string
	err = c.parsing(c.api.Store.CheckBytes(&candidate, olders), func() (err error) {
		messages, err = c.api.Store.Check(candidate, olders)
		return err
	})
	var storeErr *store.Error
	if c.on("verbose") && errors.As(err, &storeErr) && storeErr.Code == 42201 {
		messages, err = []string{storeErr.Message}, nil
	}
	switch {
	case err != nil:
		return nil, err
	case c.on("verbose") && len(messages) == 0:
		return emptyCheckResult{true, []string{}}, nil
	case c.on("verbose"):
		return checkResult{false, messages}, nil
	}
	return checkResult{Compatible: len(messages) == 0}, nil
}
