package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/httpclient/sqlclient"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

// confirms reports whether a query parameter confirms a change that is rejected by default.
func (r *request) confirms(parameter string) bool { return r.URL.Query().Get(parameter) == "true" }

// inheritance describes all that a new user would get from an earlier one with its name.
func (r *request) inheritance(name string, access admin.UserAccess) []string {
	lines := access.Lines()
	queries, _ := r.queriesOf(name) // a SQL server that fails must not prevent the management of users
	for _, id := range queries {
		lines = append(lines, "owner of the persistent query "+id)
	}
	return orEmpty(lines)
}

// userAccess returns what a dialog shows before it creates or deletes a user.
func userAccess(r *request) (any, error) {
	name := r.URL.Query().Get("name")
	access, err := r.admin().AccessOf(r.Context(), name)
	if err != nil {
		return nil, err
	}
	isLast, err := r.admin().IsLastAdministrator(r.Context(), name, callerName(r.Context()))
	return map[string]any{
		"access": r.inheritance(name, access), "removable": orEmpty(access.Removable()),
		"lastAdministrator": isLast, "invalidName": errorText(rulecheck.UserName(name)),
	}, err
}

// userQueries returns the persistent queries that pause if a user is deleted.
func userQueries(r *request) (any, error) { return r.queriesOf(r.URL.Query().Get("name")) }

func (r *request) queriesOf(name string) ([]string, error) {
	var catalog sqlclient.Catalog
	if r.cluster.SQL != nil {
		body, err := r.callSQL(http.MethodGet, sqlclient.CatalogPath, nil)
		if err != nil {
			return nil, err
		}
		defer body.Close()
		if err := json.NewDecoder(body).Decode(&catalog); err != nil {
			return nil, fmt.Errorf("cannot decode the response of the SQL server: %w", err)
		}
	}
	return orEmpty(catalog.OwnedBy(name)), nil
}

func setUser(r *request) (any, error) {
	var params struct {
		Name     string `json:"name"`
		Password string `json:"password"`
		Seen     state  `json:"seen"`
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	r.about = params.Name
	if params.Name == "" || params.Password == "" {
		return nil, badRequest("a username and a password are required")
	}
	exists, err := r.admin().UserExists(r.Context(), params.Name)
	if err == nil {
		current := state{}
		if exists {
			current["user"] = "exists"
		}
		err = params.Seen.check("the user", current)
	}
	if err == nil && !exists {
		err = r.checkNewUser(params.Name)
	}
	if err != nil {
		return nil, err
	}
	return nil, r.admin().SetPassword(r.Context(), params.Name, params.Password)
}

func (r *request) checkNewUser(name string) error {
	err := rulecheck.UserName(name)
	if err != nil {
		return badRequest(err.Error())
	}
	access, err := r.admin().AccessOf(r.Context(), name)
	if err != nil || r.confirms("keep-acls") {
		return err
	}
	inherited := r.inheritance(name, access)
	if len(inherited) == 0 {
		return nil
	}
	return httpError{http.StatusConflict, "the new user would inherit: " + strings.Join(inherited, "; ")}
}

// removeUser deletes the password first, because that ends the user's access.
func removeUser(r *request) (any, error) {
	name, caller := r.URL.Query().Get("name"), callerName(r.Context())
	r.about = name
	isLast, err := r.admin().IsLastAdministrator(r.Context(), name, caller)
	switch {
	case err != nil:
		return nil, err
	case isLast && !r.confirms("last-administrator"):
		return nil, httpError{http.StatusConflict, name + " is the last administrator with a password"}
	case name == caller && r.confirms("remove-acls"):
		return nil, badRequest("you cannot delete your own ACLs together with your user: ask another administrator")
	}
	err = r.checkSeen("the user's access", func(r *request) (state, error) {
		access, err := r.admin().AccessOf(r.Context(), name)
		current := state{}
		for _, line := range access.Removable() {
			current[line] = "exists"
		}
		return current, err
	})
	if err != nil {
		return nil, err
	}
	err = r.admin().DeleteUser(r.Context(), name, false)
	if errors.Is(err, kerr.ResourceNotFound) {
		return nil, httpError{http.StatusNotFound, "the user does not exist"}
	}
	if err != nil || !r.confirms("remove-acls") {
		return nil, err
	}
	access, err := r.admin().AccessOf(r.Context(), name)
	if err != nil {
		return nil, err
	}
	return nil, r.admin().RemoveAccess(r.Context(), name, access)
}
