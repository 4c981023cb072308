/** Lets the main thread finish its work and close its clients after Ctrl-C. */
final class Shutdown extends Thread {
  private final Thread main = Thread.currentThread();
  private volatile boolean requested;

  Shutdown() {
    Runtime.getRuntime().addShutdownHook(this);
  }

  boolean isRequested() {
    return requested;
  }

  @Override
  public void run() {
    requested = true;
    try {
      main.join(30_000);
    } catch (InterruptedException e) {
      interrupt();
    }
  }
}
