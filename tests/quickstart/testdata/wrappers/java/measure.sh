# Prints the medians of five runs of Measure.java for each kind of broker.
mvn -q -P embedded dependency:build-classpath -Dmdep.outputFile=classpath
javac -proc:none -cp "$(<classpath)" -d measure Measure.java
jar xf "$DIST/moldau-junit-$VERSION-linux-x86_64.jar" io/github/moldau/junit/linux-x86_64/moldau
chmod +x io/github/moldau/junit/linux-x86_64/moldau
coproc io/github/moldau/junit/linux-x86_64/moldau test-broker --topic orders:3 --exit-with-stdin
read -r line <&"${COPROC[0]}"
cp src/test/resources/logback-test.xml measure
for broker in moldau "$(cut -d'"' -f4 <<<"$line")" embedded; do
	for _ in 1 2 3 4 5; do
		java -Djava.io.tmpdir=tmp -cp "measure:$(<classpath)" Measure "$broker" | grep ^measured
	done >times
	median() { cut -d' ' -f"$1" times | sort -n | sed -n 3p; }
	echo "${broker/127*/client alone}: start $(median 2) ms, start and client $(median 3) ms"
done
