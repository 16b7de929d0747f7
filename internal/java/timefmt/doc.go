// Package timefmt formats and parses times by the patterns of Java's DateTimeFormatter (Compile) and
// SimpleDateFormat (CompileSimple), in English. Weeks start on Sunday, and the first week of a year
// contains January 1. The Gregorian calendar also applies before 1582.
package timefmt
