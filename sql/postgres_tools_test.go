package sql_test

import (
	"strings"
	"testing"
)

// The queries have the constructs with which the tools list and read tables.
func TestPostgresWithQueriesOfTools(t *testing.T) {
	conn := startPostgres(t).connect("ann", "")
	const onPath = `quote_ident(table_schema) IN (SELECT CASE WHEN trim(s[i]) = '"$user"' THEN user ELSE trim(s[i]) END
		FROM generate_series(array_lower(string_to_array(current_setting('search_path'), ','), 1), array_upper(string_to_array(current_setting('search_path'), ','), 1)) AS i,
		string_to_array(current_setting('search_path'), ',') s)`
	for _, c := range []struct{ tool, query, want string }{
		{"Grafana", "SELECT current_setting('server_version_num')::int/100, (SELECT extversion FROM pg_extension WHERE extname = 'timescaledb')", "[[1500 <nil>]]"},
		{"Grafana", `SELECT quote_ident(table_name) AS "table" FROM information_schema.tables ORDER BY CASE WHEN ` + onPath + " THEN 0 ELSE 1 END, 1", "[[clicks] [kinds] [totals]]"},
		{"Grafana", `SELECT quote_ident(column_name) AS "column", data_type FROM information_schema.columns WHERE CASE WHEN array_length(parse_ident('totals'), 1) = 2
			THEN quote_ident(table_name) = (parse_ident('totals'))[2] ELSE quote_ident(table_name) = 'totals' AND ` + onPath + " END", "[[page text] [total bigint]]"},
		{"Grafana", `SELECT (floor(extract(epoch from seen)/60)*60)::bigint AS "time", avg(f) FROM kinds WHERE seen BETWEEN '2024-01-01T00:00:00Z' AND '2025-01-01T00:00:00Z' GROUP BY 1 ORDER BY 1`, "[[1709202600 1.5]]"},
		{"Metabase", `WITH p AS (SELECT NULL AS role, t.name AS table, pg_catalog.has_table_privilege(current_user, '"' || t.name || '"', 'update') AS update,
			has_any_column_privilege(current_user, t.name, 'select') AS select FROM (SELECT tablename AS name FROM pg_tables UNION SELECT viewname AS name FROM pg_views) t)
			SELECT p.* FROM p WHERE "table" = 'totals'`, "[[<nil> totals false true]]"},
		{"Metabase", `SELECT c.relname, CASE c.relkind WHEN 'r' THEN 'TABLE' ELSE NULL END AS "type", NULLIF(s.n_live_tup, 0) FROM pg_class AS c
			LEFT JOIN pg_description AS d ON (c.oid = d.objoid) AND (d.classoid = 'pg_class'::regclass) LEFT JOIN pg_stat_user_tables AS s ON c.relname = s.relname
			WHERE c.relkind IN ('r', 'v') AND c.relname !~ '^[ck]' ORDER BY "type" ASC`, "[[totals TABLE <nil>]]"},
		{"Metabase", `SELECT c.column_name AS name, FORMAT('%s', c.udt_name), k.column_name IS NOT NULL, c.ordinal_position - 1,
			COL_DESCRIPTION(CAST(CAST(FORMAT('%I.%I', CAST(c.table_schema AS text), c.table_name) AS regclass) AS oid), c.ordinal_position), NULL
			FROM information_schema.columns c LEFT JOIN information_schema.key_column_usage k ON c.table_name = k.table_name AND c.column_name = k.column_name WHERE c.table_name = 'totals'
			UNION ALL SELECT a.attname, 'x', FALSE, a.attnum - 1, COL_DESCRIPTION(r.oid, a.attnum), NULL FROM pg_class r JOIN pg_attribute a ON a.attrelid = r.oid WHERE r.relkind = 'm' ORDER BY name`,
			"[[page text true 0 <nil> <nil>] [total int8 false 1 <nil> <nil>]]"},
		{"Metabase", "SELECT a.attname FROM pg_constraint c JOIN pg_attribute a ON c.conrelid = a.attrelid WHERE c.contype <> 'f'::char AND a.attnum = ANY(c.conkey)", "[[page]]"},
		{"Metabase", `SELECT TRIM(BOTH '"' FROM pg_get_indexdef(t.id, t.pos, FALSE)) FROM (SELECT indexrelid AS id, (information_schema._pg_expandarray(indkey)).n AS pos FROM pg_index) t`, "[[page]]"},
		{"Metabase", `SELECT TRUE AS "_" FROM "public"."totals" WHERE 1 <> 1 LIMIT 0`, "[]"},
		{"Metabase", `SELECT CAST(DATE_TRUNC('month', "public"."kinds"."seen") AS date)::text, COUNT(*) AS "count" FROM "public"."kinds"
			GROUP BY CAST(DATE_TRUNC('month', "public"."kinds"."seen") AS date) ORDER BY CAST(DATE_TRUNC('month', "public"."kinds"."seen") AS date) ASC`, "[[2024-02-01 1]]"},
		{"DBeaver", "SELECT current_schema(), session_user, db.datname FROM pg_catalog.pg_database db WHERE 1 = 1 AND datallowconn AND NOT datistemplate", "[[public ann moldau]]"},
		{"DBeaver", "SELECT string_agg(word, ',') FROM pg_catalog.pg_get_keywords() WHERE word <> ALL ('{all,and}'::text[])", "[[any,array,"},
		{"DBeaver", `SELECT c.relname, pg_catalog.pg_get_expr(c.relpartbound, c.oid), pg_catalog.pg_get_partkeydef(c.oid), d.description, c.* FROM pg_catalog.pg_class c
			LEFT OUTER JOIN pg_catalog.pg_description d ON d.objoid=c.oid AND d.classoid='pg_class'::regclass WHERE c.relnamespace=2200 AND c.relkind not in ('i','I','c')`, "[[clicks <nil> <nil> stream on the topic clicks"},
		{"DBeaver", `SELECT a.attname, pg_catalog.pg_get_expr(ad.adbin, ad.adrelid, true), dep.objid, a.* FROM pg_catalog.pg_attribute a INNER JOIN pg_catalog.pg_class c ON (a.attrelid=c.oid)
			LEFT OUTER JOIN pg_catalog.pg_attrdef ad ON (a.attrelid=ad.adrelid AND a.attnum = ad.adnum) LEFT OUTER JOIN pg_depend dep on dep.refobjid = a.attrelid AND dep.deptype = 'i'
			and dep.classid = dep.refclassid WHERE NOT a.attisdropped AND c.oid='totals'::regclass ORDER BY a.attnum`, "[[page <nil> <nil> "},
		{"DBeaver", `SELECT t.typname, format_type(nullif(t.typbasetype, 0), t.typtypmod) FROM pg_catalog.pg_type t LEFT OUTER JOIN pg_catalog.pg_type et ON et.oid=t.typelem
			LEFT OUTER JOIN pg_catalog.pg_class c ON c.oid=t.typrelid WHERE (c.relkind IS NULL OR c.relkind = 'c') AND (et.typcategory IS NULL OR et.typcategory <> 'C')`, "[[bool <nil>] [_bool <nil>]"},
	} {
		if got := selected(t, conn, c.query); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s\ngot %.200s, want %s", c.tool, c.query, got, c.want)
		}
	}
}
