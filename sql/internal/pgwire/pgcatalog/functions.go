package pgcatalog

import (
	"strings"

	"github.com/moldau/moldau/sql/internal/pgwire/pgfunc"
	pg "github.com/moldau/moldau/sql/internal/pgwire/pgvalue"
)

// functions returns the functions that describe the session and the catalog.
func (m *Catalog) functions() pgfunc.Library {
	l := pgfunc.Library{}
	define := func(signature string, eval func(a []any) any) {
		l.Define(signature, func(_ *pgfunc.Call, a []any) any { return eval(a) })
	}
	fixed := func(signature string, v any) {
		define(signature, func([]any) any { return v })
	}
	setting := func(signature, name string) {
		l.Define(signature, func(c *pgfunc.Call, _ []any) any { return c.Env.Parse(m.setting(name), c.Result) })
	}
	setting("version() text", "version")
	setting("pg_backend_pid() int4", "pid")
	setting("current_database current_catalog() text", "database")
	setting("current_user session_user current_role user pg_get_userbyid(int8?) text", "session_authorization")
	fixed("current_schema() text", "public")
	fixed("pg_encoding_to_char pg_client_encoding getdatabaseencoding(int8?) text", "UTF8")
	fixed("pg_is_in_recovery pg_relation_is_publishable pg_is_other_temp_schema(any?) bool", false)
	fixed("pg_table_is_visible pg_type_is_visible pg_function_is_visible pg_collation_is_visible(int8) bool", true)
	fixed("pg_my_temp_schema() int4", int64(0))
	fixed("pg_get_expr pg_get_serial_sequence col_description shobj_description pg_get_partkeydef pg_get_viewdef pg_size_pretty(any...) text", nil)
	fixed("pg_tablespace_location(int8) text", "")
	fixed("pg_advisory_unlock_all() text", "")
	fixed("pg_table_size pg_database_size pg_relation_size pg_total_relation_size pg_indexes_size pg_stat_get_numscans(any...) int8", nil)
	l.DefineSet("pg_partition_ancestors(any) regclass", func(*pgfunc.Call, []any, func(any) bool) {})
	define("has_table_privilege has_any_column_privilege has_column_privilege has_schema_privilege has_database_privilege(any, any...) bool", func(a []any) any {
		privileges, _ := a[len(a)-1].(string)
		for privilege := range strings.SplitSeq(strings.ToLower(privileges), ",") {
			if !strings.Contains(" update delete truncate references trigger ", " "+strings.TrimSpace(privilege)+" ") {
				return true
			}
		}
		return false
	})
	define("obj_description(int8, text?) text", func(a []any) any { return m.load().comments[a[0].(int64)] })
	for _, class := range [...]pg.Type{pg.Regclass, pg.Regtype, pg.Regnamespace} {
		define("to_$(text) $; "+class.String(), func(a []any) any {
			if oid := m.lookup(class, a[0].(string)); oid != nil {
				return m.find(class, oid)
			}
			return nil
		})
	}
	define("current_schemas(bool) text[]", func(a []any) any {
		if a[0] == true {
			return []any{"pg_catalog", "public"}
		}
		return []any{"public"}
	})
	define("current_setting(text, bool?) text", func(a []any) any {
		if _, err := m.session.Setting(a[0].(string)); err != nil && a[len(a)-1] == true {
			return nil
		}
		return m.setting(a[0].(string))
	})
	define("! set_config(text, text, bool) text", func(a []any) any {
		pg.Check(m.session.Set(a[0].(string), a[1].(string)))
		return a[1]
	})
	define("? format_type(int8, int8) text", func(a []any) any {
		if a[0] == nil {
			return nil
		}
		modifier, _ := a[1].(int64)
		return formatType(a[0].(int64), modifier)
	})
	define("pg_get_indexdef(int8, int8?, bool?) text", func(a []any) any {
		if len(a) == 1 || a[1] == int64(0) {
			return m.load().indexes[a[0].(int64)]
		}
		if columns, n := m.load().keys[a[0].(int64)], a[1].(int64); n > 0 && n <= int64(len(columns)) {
			return columns[n-1]
		}
		return ""
	})
	define("pg_get_constraintdef(int8, bool?) text", func(a []any) any { return m.load().constraints[a[0].(int64)] })
	l.DefineSet("_pg_expandarray(int4[]) record", func(_ *pgfunc.Call, a []any, yield func(any) bool) {
		for i, x := range a[0].([]any) {
			if !yield([]any{x, int64(i + 1)}) {
				return
			}
		}
	})
	return l
}
