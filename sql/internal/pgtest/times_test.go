package pgtest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// agree compares expressions. Those in common must have PostgreSQL's result or fail as there. The others may
// also fail only here.
func (p *pair) agree(common bool, format string, args ...any) {
	p.t.Helper()
	query := "SELECT " + fmt.Sprintf(format, args...)
	ours, ourErr := p.run(p.ours, query)
	theirs, theirErr := p.run(p.theirs, query)
	switch text := difference(ours, theirs, rigor{scales: true}); {
	case ourErr != nil && (theirErr != nil || !common):
	case ourErr != nil || theirErr != nil:
		p.t.Errorf("%s\nour error: %v\nPostgreSQL's error: %v", query, ourErr, theirErr)
	case text != "":
		p.t.Errorf("%s\n%s", query, text)
	}
}

func each(list string) []string { return strings.Split(list, "|") }

func TestTimeLiterals(t *testing.T) {
	p := newPair(t)
	for _, date := range each("Jan 5 2024|January 5, 2024|5 Jan 2024|05-Jan-2024|5-jan-24|2024-Jan-05|Jan-05-2024|2024 Sept 5|Fri, 05 Jan 2024|1/5/2024|01-05-2024|12/31/69|1/5/70|" +
		"1.5.2024|2024.01.05|2024/1/5|20240105|2024-07-01|Feb 30 2024|13/5/2024|Jan 5|Jam 5 2024|2024-01|Jan 5th 2024|today") {
		for _, rest := range each("| 10:30| 3:04:05.678 PM| 12:00am| at 13:00 PM| 10:30:00 PST| 10:30 cest|, 10:30:00+05:30| 10:30 -0800| 10:30 Europe/Prague| EDT| 10:30 XYZ| 10:30 EST PST") {
			p.agree(true, "'%s'::timestamptz, '%[1]s'::timestamp, '%[1]s'::date", date+rest)
		}
	}
	for _, text := range each("Fri Jan 5 10:30:00 2024 PST|2024-01-05T10:30:00Z|2024-01-05t10:30:00.5-03|20240105T103000Z|10:30 2024-01-05|2024-01-05 24:00|2024-01-05 10:30:00 +16|" +
		"2024-01-05 10:30:00.0000005|2024-01-05T10:30:00.1234565Z|2024-01-05 10:30:59.9999995") {
		p.agree(true, "'%s'::timestamptz", text)
	}
	for _, text := range each("240105|2024.005|2024-01-05 10:305|Jan 2024 5|5 2024 Jan|2024 1 5|1 2 3|99-Jan-08|Jan 5 024|2024-01-05 10:30 UTC+2|2024-01-05 10:30.5|Jan 5 2024 BC|2024-01-05 10 PM|2024-001-05|Jan 5 2024 12:00 AM-08") {
		p.agree(false, "'%s'::timestamptz", text)
	}
	for _, text := range each("4:05 PM|04:05:06 PST|12:00 AM|2024-01-05 10:30|25:00|noon") {
		p.agree(true, "'%s'::time", text)
	}
	for _, text := range each("P1Y2M3DT4H5M6.5S|PT36H|P2W|P0.5Y|P-1DT1.5H|P|00:00:01.0000005") {
		p.agree(true, "'%s'::interval", text)
	}
	for _, zone := range each("UTC|Z|CET|cest|BST|EST|EDT|PST|PDT|IST|JST|AEST|NZDT|NST|HST|BRT") {
		p.agree(true, "timestamp '2024-07-01 12:00' AT TIME ZONE '%s', timestamptz '2024-07-01 12:00+00' AT TIME ZONE '%[1]s'", zone)
	}
}

func TestTemplates(t *testing.T) {
	p := newPair(t)
	fields := `HH24 HH12 HH MI SS SSSS SSSSS MS US FF1 FF3 FF6 AM pm A.M. p.m. Y,YYY YYYY YYY YY Y IYYY IYY IY I IDDD ID IW BC a.d. MONTH Month mon MM Day DY dy ` +
		`DDD DD D WW W CC J Q RM rm TZ tz TZH TZM OF DDth DDTH FMDDth FMMonth FMHH12 FMMI FMMS FMRM FMYYYY FF3th DDSP "of\"" \" T`
	for _, zone := range each("UTC|America/St_Johns") {
		for _, conn := range []*pgconn.PgConn{p.ours, p.theirs} {
			_, err := p.run(conn, "SET timezone = '"+zone+"'")
			must(t, err)
		}
		for _, value := range each("timestamp '2024-01-02 00:04:05.012345'|timestamptz '2023-01-01 23:59:00+00'|date '1999-12-31'") {
			for field := range strings.FieldsSeq(fields) {
				p.agree(true, "to_char(%s, '%s')", value, field)
			}
		}
	}
	for _, value := range each("interval '1 year 2 months 3 days 26:05:06.789'|time '13:04:05'|interval '0'|interval '-1:02:03'") {
		p.agree(true, "to_char(%s, 'YYYY-MM DD HH24:MI:SS FMHH24 HH12 SSSS')", value)
		p.agree(false, "to_char(%s, 'MS US AM YY')", value)
	}
	for _, template := range each("999|FM999|0999|9,999.99|FM9G999D00|FM990.99|S999|999S|FMS999.9|999MI|FM999MI|999PR|FM999.0PR|999th|FM999TH|$9,999.99|990.0%|FM90.0 %|9") {
		for _, value := range each("0|7|-12|1.005|-0.001|0.125::float8|-2.5::float8|-0.001::float8|1234.5|-123456") {
			p.agree(true, "to_char(%s, '%s')", value, template)
		}
	}
	for _, arguments := range each("12, '999.S'|111, 'FM9.'|1234.5::real, '9999.999'|12.5::real, '99.99'") {
		p.agree(false, "to_char(%s)", arguments)
	}
	for _, c := range each("05 Jan 2024 03:04 PM=DD Mon YYYY HH12:MI AM|1/5/24 12:00 am=MM/DD/YY HH:MI am|2024-01-05T10:30:00.25=YYYY-MM-DD\"T\"HH24:MI:SS.MS|" +
		"2024-01-05 10:30:00.000123 -03:30=YYYY-MM-DD HH24:MI:SS.US TZH:TZM|Friday, January 5th 2024=Day, Month DDth YYYY|2024/01/05=YYYY-MM-DD|20240105103000=YYYYMMDDHH24MISS|" +
		"2024-01-05=YYYY-MM-DD HH24:MI|2024 060=YYYY DDD|2024-01-05 13:00=YYYY-MM-DD HH:MI|2024-02-30=YYYY-MM-DD|2024-01-05 1 p.m.=YYYY-MM-DD HH12 p.m.|2024-01-05 10+02=YYYY-MM-DD HH24TZH") {
		text, template, _ := strings.Cut(c, "=")
		p.agree(true, "to_timestamp('%s', '%s'), to_date('%[1]s', '%[2]s')", text, template)
	}
	for _, text := range each("16-04|16 -04|16+04|16 +04|16 04|16--04|16  -04|16- 04") {
		for _, template := range each("HH24 TZH|HH24-TZH|HH24  TZH") {
			p.agree(true, "to_timestamp('2024-01-05 %s', 'YYYY-MM-DD %s')", text, template)
		}
	}
	for _, c := range each("2024-01-05=YY-MM-DD|10:30=HH24:MI|20241-01-05=YYYY-MM-DD|2024--01=YYYY-MM|202415=YYYYMMDD|2024-01-05 x=YYYY-MM-DD|2024-00-00=YYYY-MM-DD|2024 5=YYYY TZH|" +
		"20241=YYYYMMDD|20240105 125=YYYYMMDD HH24MISS|2024 -+05=YYYY TZH") {
		text, template, _ := strings.Cut(c, "=")
		p.agree(false, "to_timestamp('%s', '%s')", text, template)
	}
}
