# Runs after the commands of the page.
grep 'Tests run: 1, Failures: 0, Errors: 0, Skipped: 0' target/surefire-reports/shop.OrdersTest.txt
for platform in linux-x86_64 linux-aarch_64 osx-x86_64 osx-aarch_64; do
	jar tf "$DIST/moldau-junit-$VERSION-$platform.jar" >entries
	for name in "io/github/moldau/junit/$platform/moldau" META-INF/LICENSE META-INF/THIRD-PARTY-LICENSES; do
		grep -Fx "$name" entries
	done
done

cp ChecksTest.java src/test/java/shop
parallel=-Djunit.jupiter.execution.parallel
mkdir -p src/test/resources
echo '<configuration><root level="OFF"/></configuration>' >src/test/resources/logback-test.xml
mvn test -Dtest=ChecksTest $parallel.enabled=true $parallel.mode.default=concurrent \
	$parallel.config.strategy=fixed $parallel.config.fixed.parallelism=60
rm src/test/java/shop/ChecksTest.java

# The jars of all platforms can share a class path.
mvn -q dependency:copy-dependencies -DincludeArtifactIds=junit-jupiter-api -DoutputDirectory=lib
(java -cp "$DIST/*:lib/*" -Dos.arch=riscv64 Hang.java 2>&1 || true) | grep 'no binary for linux-riscv64'
