package engine

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/service"
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/entity"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

const (
	// catchUpTimeout is how long a statement that changes nothing waits for the latest commands. It
	// then uses the catalog that the server has.
	catchUpTimeout = 2 * time.Second
	// sessionEntriesMax is the maximum number of a session's variables, and of its settings.
	sessionEntriesMax = 1000
	// auditedBytesMax limits the earlier changes in an audit entry.
	auditedBytesMax = 1024
)

// Session holds the settings and variables of a sequence of statements. It is not safe for concurrent
// use. It holds no identity; each call takes the caller from its context.
type Session struct {
	e         *Engine
	overrides setting.Values
	variables map[string]string
	audited   string           // the changes so far
	warnings  []entity.Warning // for the next entity
	postgres  bool             // the client speaks the PostgreSQL protocol
}

// Statement is a parsed statement with its text, in which variables have been substituted.
type Statement struct {
	AST  ast.Statement
	Text string
}

// NewSession returns a session with the server's settings.
func (e *Engine) NewSession() *Session {
	return &Session{e: e, overrides: setting.Values{}, variables: map[string]string{}}
}

// Set overrides a setting.
func (s *Session) Set(name, value string) error {
	value = strings.TrimSpace(value)
	effective, err := setting.Check(s.e.settings, name, value)
	if effective {
		s.overrides[setting.Canonical(name)] = value
	} else if err == nil && len(s.warnings) < sessionEntriesMax {
		s.warnings = append(s.warnings, entity.Warning{Message: "the property " + name + " has no effect"})
	}
	return err
}

// Unset removes the override of a setting.
func (s *Session) Unset(name string) { delete(s.overrides, setting.Canonical(name)) }

// State returns the session's overrides and variables. The caller must not modify them.
func (s *Session) State() (overrides, variables map[string]string) { return s.overrides, s.variables }

// Define sets a variable.
func (s *Session) Define(name, value string) error {
	if s.undefine(name); len(s.variables) >= sessionEntriesMax {
		return sqlerr.New(sqlerr.TooLarge, nil, "a session can have at most %d variables", sessionEntriesMax)
	}
	s.variables[name] = value
	return nil
}

func (s *Session) undefine(name string) {
	maps.DeleteFunc(s.variables, func(other, _ string) bool { return strings.EqualFold(name, other) })
}

func (s *Session) settings() setting.Values {
	values := s.e.settings.With(s.overrides)
	if values[setting.Rules] == "" && !values.Bool(setting.Strict) {
		return values.With(setting.Values{setting.Rules: setting.StandardRules})
	}
	return values
}

// Parse parses a piece of a script with the session's current variables and settings.
func (s *Session) Parse(p parser.Piece) (stmt Statement, err error) {
	settings := s.settings()
	options := parser.Options{Strict: settings.Bool(setting.Strict)}
	if settings.Bool(setting.Substitution) {
		options.Variables = s.variables
	}
	stmt.AST, stmt.Text, err = p.Parse(options)
	if err != nil && !options.Strict {
		return parseBatch(stmt, p.Pos, err)
	}
	return stmt, err
}

// ParseScript parses all statements of a script, so that a caller can reject a script with a syntax
// error before it executes anything. It applies SET and DEFINE to a copy of the session. After an
// error, the last statement has the text that failed.
func (s *Session) ParseScript(script string) (all []Statement, err error) {
	trial := &Session{e: s.e, overrides: maps.Clone(s.overrides), variables: maps.Clone(s.variables)}
	for _, p := range parser.Split(script) {
		stmt, err := trial.Parse(p)
		if err == nil {
			_, err = trial.configure(stmt.AST)
		}
		if err != nil {
			return append(all, Statement{Text: p.Text}), err
		}
		all = append(all, stmt)
	}
	return all, nil
}

// Configure executes SET, UNSET, DEFINE or UNDEFINE from ParseScript, and reports whether stmt is one of
// these.
func (s *Session) Configure(stmt Statement) bool {
	done, err := s.configure(stmt.AST)
	return done && err == nil
}

// Overridable returns an error unless a session may set a property.
func (e *Engine) Overridable(name string) error {
	_, err := setting.Find(e.settings, name)
	return err
}

// configure executes a statement that changes only the session, and reports whether stmt is one.
func (s *Session) configure(stmt ast.Statement) (bool, error) {
	switch stmt := stmt.(type) {
	case *ast.Set:
		return true, sqlerr.At(stmt, s.Set(stmt.Name, stmt.Value))
	case *ast.Unset:
		s.Unset(stmt.Name)
	case *ast.Define:
		return true, s.Define(stmt.Name, stmt.Value)
	case *ast.Undefine:
		s.undefine(stmt.Name)
	default:
		return false, nil
	}
	return true, nil
}

// Execute executes any statement except a query and PRINT. The result is nil for SET, UNSET, DEFINE,
// UNDEFINE and INSERT … VALUES.
func (s *Session) Execute(ctx context.Context, stmt Statement) (entity.Entity, error) {
	if done, err := s.configure(stmt.AST); done {
		return nil, err
	}
	result, err := s.execute(ctx, stmt)
	if err != nil || result == nil {
		return nil, err
	}
	head := result.Header()
	head.StatementText, head.Warnings, s.warnings = stmt.Text, append(append([]entity.Warning{}, s.warnings...), head.Warnings...), nil
	return result, nil
}

func (s *Session) execute(ctx context.Context, stmt Statement) (entity.Entity, error) {
	switch node := stmt.AST.(type) { // these statements have their own timeouts
	case *ast.AssertTopic:
		return s.assertTopic(ctx, node)
	case *ast.AssertSchema:
		return s.assertSchema(ctx, node)
	}
	ctx, cancel := context.WithTimeout(ctx, s.e.settings.Millis(setting.CommandTimeout))
	defer cancel()
	switch node := stmt.AST.(type) {
	case *ast.Query, *ast.Print:
		return nil, errorf(Misplaced, "this statement returns rows: send it to /query, /query-stream or /ws/query")
	case *ast.InsertValues:
		return nil, s.insertValues(ctx, node)
	case *ast.Show:
		return s.show(ctx, node)
	case *ast.Describe:
		return s.describe(ctx, node)
	case *ast.Explain:
		return s.explain(ctx, node, stmt.Text)
	case *ast.CreateConnector:
		s.audit(ctx, "create connector "+node.Name.Name)
		return s.e.createConnector(ctx, node)
	case *ast.DropConnector:
		s.audit(ctx, "drop connector "+node.Name.Name)
		return s.e.dropConnector(ctx, node)
	case *ast.ControlQuery:
		if node.Action == ast.Terminate && s.e.CloseQuery(ctx, node.QueryID) {
			return &entity.TerminatedQuery{Head: entity.Head{Type: "terminate_query"}, ID: node.QueryID, Terminated: true}, nil
		}
	case *ast.AlterSystem:
		return nil, sqlerr.New(sqlerr.Unsupported, node, "ALTER SYSTEM is not supported").Suggest("use SET, or change the servers' configuration")
	}
	if !changes(stmt.AST) {
		return nil, sqlerr.New(sqlerr.Unsupported, stmt.AST, "the server does not execute this statement, which belongs to the shell or to test scripts")
	}
	return s.change(ctx, stmt)
}

// NewRequest starts a new audit entry, for a session that outlives a request.
func (s *Session) NewRequest() { s.audited = "" }

// audit adds a change to the audit entry of the request. An entry lists the newest change first.
func (s *Session) audit(ctx context.Context, change string) {
	if !strings.HasPrefix(s.audited+", ", change+", ") { // a fenced statement is planned again
		s.audited = strings.TrimSuffix(change+", "+s.audited[:min(len(s.audited), auditedBytesMax)], ", ")
	}
	service.Audit(ctx, "SQL", s.audited)
}

// latest returns the state after the commands that the cluster holds, or the current state if the
// cluster does not respond.
func (e *Engine) latest(ctx context.Context) *state {
	if ctx.Value(caughtUpKey{}) != nil {
		return e.state.Load()
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	_ = e.log.CatchUp(ctx) // an outdated catalog is more useful than an error
	return e.state.Load()
}

type caughtUpKey struct{}

// CatchUpOnce waits for the latest commands, and returns a context whose statements do not wait again. During an
// outage, each of them would take catchUpTimeout.
func (e *Engine) CatchUpOnce(ctx context.Context) context.Context {
	e.latest(ctx)
	return context.WithValue(ctx, caughtUpKey{}, true)
}

// withState calls f with the current state. If f rejects the statement, another server may just have
// changed the catalog, so withState tries again with the latest state.
func withState[T any](ctx context.Context, e *Engine, f func(*state) (T, error)) (T, error) {
	st := e.state.Load()
	result, err := f(st)
	if err != nil && ClassOf(err) == Invalid {
		if newer := e.latest(ctx); newer != st {
			st = newer
			result, err = f(st)
		}
	}
	return result, e.conceal(ctx, st, err, func(st *state) error { _, err := f(st); return err })
}

// Await returns when the server has applied the command with a given number.
func (e *Engine) Await(ctx context.Context, number int64) error {
	ctx, cancel := context.WithTimeout(ctx, e.settings.Millis(setting.CommandTimeout))
	defer cancel()
	for st := e.state.Load(); st.next <= number; st = e.state.Load() {
		select {
		case <-st.replaced:
		case <-ctx.Done():
			return errorf(Behind, "the server has not applied command %d yet; its last command is %d", number, st.next-1)
		}
	}
	return nil
}

// Sources returns the streams and tables that the caller may describe, sorted by name.
func (e *Engine) Sources(ctx context.Context) ([]*catalog.Source, error) {
	return visible(ctx, e, e.latest(ctx).catalog.Sources(), func(s *catalog.Source) []string { return []string{s.Topic} })
}

// Statuses returns the outcomes of the recent commands, by command ID. They name all sources, so the
// caller must be allowed to describe the server.
func (e *Engine) Statuses(ctx context.Context) (map[string]entity.CommandStatus, error) {
	if err := e.requireServer(ctx, opDescribe); err != nil {
		return nil, err
	}
	all := map[string]entity.CommandStatus{}
	for _, status := range e.latest(ctx).statuses {
		all[status.CommandID] = status.Status
	}
	return all, nil
}

func (s *Session) properties() entity.Entity {
	list := &entity.Properties{Head: entity.Head{Type: "properties"}, Overwritten: slices.Sorted(maps.Keys(s.overrides))}
	values := s.settings()
	for _, row := range setting.Table() {
		if value, ok := values[row.Name]; ok {
			list.Properties = append(list.Properties, entity.Property{Name: row.Name, Scope: "KSQL", Value: values.Shown(row.Name)})
			if value == row.Default {
				list.Default = append(list.Default, row.Name)
			}
		}
	}
	slices.SortFunc(list.Properties, func(a, b entity.Property) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// newID returns a random ID for a query that is not persistent.
func (e *Engine) newID(prefix string) string {
	var b [8]byte
	e.host.Entropy.Read(b[:])
	return fmt.Sprintf("%s_%X", prefix, b)
}
