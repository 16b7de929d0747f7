import io.github.moldau.junit.MoldauBroker;
import io.github.moldau.junit.MoldauSimulation;

void main() throws InterruptedException {
  var broker = new MoldauBroker().registry();
  var simulation = new MoldauSimulation();
  broker.bootstrapServers();
  System.gc(); // must not release the extracted binary
  simulation.bootstrapServers();
  IO.println("started");
  Thread.currentThread().join();
  broker.close();
  simulation.close();
}
