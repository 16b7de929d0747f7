package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/moldau/moldau/internal/httpclient/sqlclient"
	"github.com/moldau/moldau/internal/security/rulecheck"
)

// confirms reports whether a query parameter confirms a change that is rejected by default.
func (r *request) confirms(parameter string) bool { return r.URL.Query().Get(parameter) == "true" }

// userAccess returns what a dialog shows before it creates or deletes a user.
func userAccess(r *request) (any, error) {
	name := r.URL.Query().Get("name")
	access, err := r.admin().AccessOf(r.Context(), name)
	if err != nil {
		return nil, err
	}
	isLast, err := r.admin().IsLastAdministrator(r.Context(), name, callerName(r.Context()))
	return map[string]any{
		"access": orEmpty(access.Lines()), "removable": orEmpty(access.Removable()), "lastAdministrator": isLast,
		"invalidName": errorText(rulecheck.UserName(name)),
	}, err
}

// userQueries returns the persistent queries that pause if a user is deleted.
func userQueries(r *request) (any, error) {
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
	return orEmpty(catalog.OwnedBy(r.URL.Query().Get("name"))), nil
}

func setUser(r *request) (any, error) {
	var params struct {
		Name     string `json:"name"`
		Password string `json:"password"`
	}
	if err := body(r, &params); err != nil {
		return nil, err
	}
	r.about = params.Name
	if params.Name == "" || params.Password == "" {
		return nil, badRequest("a username and a password are required")
	}
	exists, err := r.admin().UserExists(r.Context(), params.Name)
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
	if err != nil || len(access.Lines()) == 0 || r.confirms("keep-acls") {
		return err
	}
	return httpError{http.StatusConflict, "the new user would inherit: " + strings.Join(access.Lines(), "; ")}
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
