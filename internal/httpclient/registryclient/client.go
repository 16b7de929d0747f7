package registryclient

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/moldau/moldau/internal/httpclient/jsonapi"
)

// Client is a client of one registry. A parameter named deleted includes soft-deleted versions.
type Client struct{ jsonapi.Endpoint }

// flag returns a query that enables an option, or "" to keep the registry's default.
func flag(name string, enabled bool) string {
	if enabled {
		return "?" + name + "=true"
	}
	return ""
}

func versionPath(subject string, version int) string {
	if version == Latest {
		return jsonapi.Path("subjects", subject, "versions", "latest")
	}
	return jsonapi.Path("subjects", subject, "versions", strconv.Itoa(version))
}

func (s Section) path(subject string) string {
	if subject == "" {
		return jsonapi.Path(string(s))
	}
	return jsonapi.Path(string(s), subject)
}

// Subjects returns the names of all subjects.
func (c *Client) Subjects(ctx context.Context) (subjects []string, err error) {
	err = c.Call(ctx, http.MethodGet, "/subjects", nil, &subjects)
	return subjects, err
}

// LatestVersions returns the latest version of each subject that starts with prefix.
func (c *Client) LatestVersions(ctx context.Context, prefix string, deleted bool) ([]Schema, error) {
	query := url.Values{"latestOnly": {"true"}, "deleted": {strconv.FormatBool(deleted)}, "subjectPrefix": {prefix}}
	all := []Schema{}
	for { // the registry limits the size of a page
		var page []Schema
		query.Set("offset", strconv.Itoa(len(all)))
		if err := c.Call(ctx, http.MethodGet, "/schemas?"+query.Encode(), nil, &page); err != nil {
			return nil, err
		}
		// A registry that ignores the offset repeats its first page.
		if len(page) == 0 || len(all) > 0 && page[0].Subject == all[0].Subject && page[0].Version == all[0].Version {
			return all, nil
		}
		all = append(all, page...)
	}
}

// Versions returns the version numbers of a subject.
func (c *Client) Versions(ctx context.Context, subject string, deleted bool) (versions []int, err error) {
	path := jsonapi.Path("subjects", subject, "versions") + flag("deleted", deleted)
	err = c.Call(ctx, http.MethodGet, path, nil, &versions)
	return versions, err
}

// Version returns a version of a subject.
func (c *Client) Version(ctx context.Context, subject string, version int, deleted bool) (s Schema, err error) {
	path := versionPath(subject, version) + flag("deleted", deleted)
	err = c.Call(ctx, http.MethodGet, path, nil, &s)
	return s, err
}

// ByID returns the schema with an ID.
func (c *Client) ByID(ctx context.Context, id int) (s Schema, err error) {
	err = c.Call(ctx, http.MethodGet, jsonapi.Path("schemas", "ids", strconv.Itoa(id)), nil, &s)
	return s, err
}

// SubjectsOf returns the subjects that have the schema with an ID. IDs are scoped to the context of the
// subject near, which may be empty.
func (c *Client) SubjectsOf(ctx context.Context, id int, near string, deleted bool) (subjects []string, err error) {
	query := url.Values{"deleted": {strconv.FormatBool(deleted)}}
	if near != "" {
		query.Set("subject", near)
	}
	path := jsonapi.Path("schemas", "ids", strconv.Itoa(id), "subjects") + "?" + query.Encode()
	err = c.Call(ctx, http.MethodGet, path, nil, &subjects)
	return subjects, err
}

// ReferencedBy returns the IDs of the schemas that reference a version.
func (c *Client) ReferencedBy(ctx context.Context, subject string, version int, deleted bool) (ids []int, err error) {
	path := versionPath(subject, version) + "/referencedby" + flag("deleted", deleted)
	err = c.Call(ctx, http.MethodGet, path, nil, &ids)
	return ids, err
}

// LookUp returns the version of a subject that is equivalent to s.
func (c *Client) LookUp(ctx context.Context, subject string, s Schema, normalize bool) (found Schema, err error) {
	path := jsonapi.Path("subjects", subject) + flag("normalize", normalize)
	err = c.Call(ctx, http.MethodPost, path, s, &found)
	return found, err
}

// Register adds a version to a subject. Older registries return only the ID.
func (c *Client) Register(ctx context.Context, subject string, s Schema, normalize bool) (added Schema, err error) {
	path := jsonapi.Path("subjects", subject, "versions") + flag("normalize", normalize)
	err = c.Call(ctx, http.MethodPost, path, s, &added)
	return added, err
}

// Check compares a schema with one version. With Latest, it runs the checks of a registration.
func (c *Client) Check(ctx context.Context, subject string, version int, s Schema) (result Compatibility, err error) {
	path := jsonapi.Path("subjects", subject, "versions")
	if version != Latest {
		path = versionPath(subject, version)
	}
	err = c.Call(ctx, http.MethodPost, "/compatibility"+path+"?verbose=true", s, &result)
	return result, err
}

// DeleteSubject deletes all versions of a subject, and returns their numbers.
func (c *Client) DeleteSubject(ctx context.Context, subject string, permanent bool) (versions []int, err error) {
	path := jsonapi.Path("subjects", subject) + flag("permanent", permanent)
	err = c.Call(ctx, http.MethodDelete, path, nil, &versions)
	return versions, err
}

// DeleteVersion deletes one version, and returns its number.
func (c *Client) DeleteVersion(ctx context.Context, subject string, version int, permanent bool) (n int, err error) {
	path := versionPath(subject, version) + flag("permanent", permanent)
	err = c.Call(ctx, http.MethodDelete, path, nil, &n)
	return n, err
}

// Settings returns the settings of a subject, or the global settings for the empty subject. If inherit
// is true, a subject without settings has the global settings.
func (c *Client) Settings(ctx context.Context, of Section, subject string, inherit bool) (s Settings, err error) {
	path := of.path(subject) + flag("defaultToGlobal", inherit)
	err = c.Call(ctx, http.MethodGet, path, nil, &s)
	return s, err
}

// Set changes settings. If force is true, a subject with schemas can enter the mode IMPORT.
func (c *Client) Set(ctx context.Context, of Section, subject string, values map[string]any, force bool) error {
	return c.Call(ctx, http.MethodPut, of.path(subject)+flag("force", force), values, nil)
}

// Reset deletes all settings of a section.
func (c *Client) Reset(ctx context.Context, of Section, subject string) error {
	return c.Call(ctx, http.MethodDelete, of.path(subject), nil, nil)
}
