package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/clock"
	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/plan"
)

var errHeld = errors.New("the query is paused until its owner has access")

// ownerAccess is the result of reading the permissions of all users.
type ownerAccess struct {
	read        clock.Mono // when the reading began
	permissions *service.Permissions
	err         error
}

// check returns an error unless an owner could create a query now. a may be nil.
func (a *ownerAccess) check(owner service.Owner, q *plan.Query) error {
	if a == nil {
		return errors.New("this server has not checked the owner's access yet")
	}
	if a.err != nil {
		return a.err
	}
	return cmp.Or(
		a.permissions.Check(owner, acl.Read, topicsOf(q.Sources)),
		a.permissions.Check(owner, acl.Write, writtenTopics(q)),
	)
}

// replaces reports whether a result takes the place of the known one, which may be nil. While the cluster is
// unreachable, the last permissions stand.
func (a *ownerAccess) replaces(known *ownerAccess) bool {
	if known == nil {
		return true
	}
	decisive := a.err == nil || known.err != nil || errors.Is(a.err, service.ErrPermissionsHidden)
	return decisive && a.read.Sub(known.read) >= 0
}

// refreshAccess reads the permissions of all users, and returns the result.
func (e *Engine) refreshAccess(ctx context.Context) *ownerAccess {
	a := &ownerAccess{read: e.host.Clock.Mono()}
	a.permissions, a.err = e.host.ReadPermissions(ctx)
	if a.err != nil {
		a.err = fmt.Errorf("cannot check the owner's access: %w (%s)", a.err, uncheckedRemedy)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if a.replaces(e.access.Load()) {
		e.access.Store(a)
	}
	return a
}

// refreshOwners calls refreshAccess if a query depends on it.
func (e *Engine) refreshOwners() {
	if e.hasOwnedQueries(e.state.Load()) {
		e.refreshAccess(e.life)
	}
}

// hold returns the reason why a query must not run for its owner, or nil. A query without an owner continues, because
// it was created without authentication, and nobody's access could be revoked.
func (e *Engine) hold(st *state, id string) error {
	owner := st.owners[id]
	if owner.Name == "" || !e.needsOwner(st.queries[id].plan) {
		return nil
	}
	err := e.access.Load().check(owner, st.queries[id].plan)
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w, or until you run %s: %w", errHeld, reassignment(id), err)
}

// isUnowned reports whether a query continues whatever access is revoked.
func (e *Engine) isUnowned(st *state, id string) bool {
	return st.owners[id].Name == "" && e.needsOwner(st.queries[id].plan)
}

func reassignment(id string) string { return ast.Format(&ast.Reassign{QueryID: id, To: "USER"}) }

// ownerWarnings returns the problems with the owners of queries, each after the ID of its query.
func (e *Engine) ownerWarnings(st *state, queries ...*catalog.Query) (list []entity.Warning) {
	for _, q := range queries {
		err := e.hold(st, q.ID)
		if e.isUnowned(st, q.ID) {
			err = fmt.Errorf("the query has no owner, so it continues after any revocation: run %s", reassignment(q.ID))
		}
		if err != nil {
			list = append(list, entity.Warning{Message: q.ID + ": " + err.Error()})
		}
	}
	return list
}

// watchOwners pauses and resumes queries as their owners lose and regain access.
func (e *Engine) watchOwners() {
	for e.secured && e.host.Clock.Sleep(reauthorizeEvery, e.life.Done()) {
		e.refreshOwners()
		e.mu.Lock()
		st := e.state.Load()
		for _, q := range st.catalog.Queries() {
			if r := e.runners[st.queries[q.ID].app]; r != nil {
				e.applyPause(st, q, r)
			}
		}
		e.mu.Unlock()
	}
}

// applyPause pauses or resumes the runner of a query. The caller holds e.mu.
func (e *Engine) applyPause(st *state, q *catalog.Query, r *runner) {
	hold := e.hold(st, q.ID)
	switch {
	case hold != nil && !r.held:
		e.host.Logger.Warn("paused a query for its owner", "query", q.ID, "cause", hold)
	case hold == nil && r.held:
		e.host.Logger.Info("the owner of a query has access again", "query", q.ID)
	}
	r.held = hold != nil
	r.setPaused(q.Paused || r.held)
}
