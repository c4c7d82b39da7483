// Prints one line for each difference or rejected change, and remembers whether there was one.

import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;

final class Report {
  private boolean hasProblems;

  void problem(String format, Object... values) {
    hasProblems = true;
    System.out.println(format.formatted(values));
  }

  /** Waits for a change. One that is rejected does not stop the others. */
  void change(String what, Future<?> result) throws InterruptedException {
    try {
      result.get();
      System.out.println(what + ": copied");
    } catch (ExecutionException error) {
      problem("%s: not copied: %s", what, error.getCause().getMessage());
    }
  }

  boolean hasProblems() {
    return hasProblems;
  }
}
