package engine

import (
	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/sql/internal/sqlerr"
)

// NewStandardSession is like NewSession, but the standard rules are its default.
func (e *Engine) NewStandardSession() *Session {
	s := e.NewSession()
	s.standard = true
	return s
}

// Standard reports whether the session has the standard rules.
func (s *Session) Standard() bool {
	return s.settings().Standard()
}

// chooseRules sets the rules in the settings that a statement stores. A query that is replaced keeps its rules.
func (s *Session) chooseRules(st *state, stmt ast.Statement, settings setting.Values) error {
	requested := s.e.settings.With(s.overrides)[setting.Rules] != ""
	switch stmt := stmt.(type) {
	case *ast.InsertInto:
	case *ast.CreateAs:
		writers := st.catalog.Writers(stmt.Name.Name)
		if !stmt.OrReplace || len(writers) != 1 || writers[0].Kind != catalog.CreateAs {
			break
		}
		old := st.queries[writers[0].ID].settings
		if requested && old.Standard() != settings.Standard() {
			return sqlerr.New(sqlerr.Upgrade, stmt, "OR REPLACE cannot change %s", setting.Rules).Suggest("drop %s and create it again", stmt.Name.Name)
		}
		for _, name := range []string{setting.Rules, setting.PushDown, setting.ExactIntegers, setting.VaryingKeys} {
			settings[name] = old[name]
		}
	default:
		delete(settings, setting.Rules)
	}
	return nil
}
