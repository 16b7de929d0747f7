import static java.nio.charset.StandardCharsets.UTF_8;

import module java.base;

/** Reads one URL-encoded call per line. A NUL separates the arguments, and ends each result. */
public class Oracle {
    public static void main(String[] args) throws IOException {
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        var in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        try (var out = new BufferedWriter(new OutputStreamWriter(System.out, UTF_8))) {
            for (String line; (line = in.readLine()) != null; out.write(0)) {
                try {
                    out.write(call(URLDecoder.decode(line, UTF_8).split("\0", -1)).toString());
                } catch (Exception e) {
                    out.write("<rejected>");
                }
            }
        }
    }

    static Object call(String[] a) throws Exception {
        return switch (a[0]) {
            case "hash" -> a[1].hashCode();
            case "duration" -> Duration.parse(a[1]).toNanos();
            case "double" -> Double.toString(Double.parseDouble(a[1]));
            case "float" -> Float.toString((float) Double.parseDouble(a[1]));
            case "plain" -> new BigDecimal(a[1]).toPlainString();
            case "unscaled" -> HexFormat.of().formatHex(new BigDecimal(a[1]).unscaledValue().toByteArray());
            case "rescale" -> new BigDecimal(a[1]).setScale(Integer.parseInt(a[2]), RoundingMode.valueOf(a[3])).toPlainString();
            case "matches" -> a[2].matches(a[1]);
            case "replace" -> a[2].replaceAll(a[1], a[3]);
            // The arguments of the remaining operations are a pattern, a zone, and milliseconds or text.
            case "simple-format" -> simple(a).format(new Date(Long.parseLong(a[3])));
            case "simple-parse" -> simple(a).parse(a[3]).getTime();
            case "format" -> formatter(a).format(Instant.ofEpochMilli(Long.parseLong(a[3])).atZone(ZoneId.of(a[2])));
            case "parse" -> millis(formatter(a).parse(a[3]), ZoneId.of(a[2]));
            default -> throw new AssertionError("unknown operation " + a[0]);
        };
    }

    static SimpleDateFormat simple(String[] a) {
        var format = new SimpleDateFormat(a[1], Locale.US);
        format.setTimeZone(TimeZone.getTimeZone(ZoneId.of(a[2])));
        ((GregorianCalendar) format.getCalendar()).setGregorianChange(new Date(Long.MIN_VALUE)); // as in Moldau
        return format;
    }

    static DateTimeFormatter formatter(String[] a) {
        return new DateTimeFormatterBuilder().parseCaseInsensitive().appendPattern(a[1]).toFormatter(Locale.US);
    }

    static long millis(TemporalAccessor parsed, ZoneId zone) {
        if (parsed.isSupported(ChronoField.INSTANT_SECONDS)) {
            return Instant.from(parsed).toEpochMilli();
        }
        return LocalDateTime.from(parsed).atZone(zone).toInstant().toEpochMilli();
    }
}
