import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.Map;

/**
 * Waits for the JIT compilers of this process and of the servers. On a small machine they take a
 * quarter of the CPU time for a minute or more, so a fixed warm-up would understate ZooKeeper.
 */
final class Jit {
  interface Work {
    void runUntil(long endNs) throws Exception;
  }

  /** The compilers count as idle below this share of the CPU time of all these processes. */
  private static final double IDLE_SHARE = 0.03;

  /** CPU time by thread, in clock ticks. The JVM starts and ends compiler threads as needed. */
  private static final Map<File, Long> ticksSeen = new HashMap<>();

  /** Repeats the work until the compilers are idle, for at most "jit-ms-max". */
  static void awaitIdle(Work work) throws Exception {
    int limitMs = Load.number("jit-ms-max", 0);
    if (limitMs == 0 || Load.number("warmup-ms", 0) == 0) return;
    long deadline = System.nanoTime() + limitMs * 1_000_000L;
    compilerShare();
    do {
      if (System.nanoTime() > deadline) throw new IllegalStateException("the JIT compilers are still busy");
      work.runUntil(System.nanoTime() + Load.number("jit-window-ms", 3000) * 1_000_000L);
    } while (compilerShare() > IDLE_SHARE);
  }

  /** The compilers' share of the CPU time since the last call. */
  private static double compilerShare() {
    long compilers = 0;
    long all = 0;
    for (String pid : ("self," + Load.text("server-pids", "")).split(",")) {
      for (File thread : new File("/proc/" + pid + "/task").listFiles()) {
        try {
          String stat = Files.readString(thread.toPath().resolve("stat"));
          String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
          long ticks = Long.parseLong(fields[11]) + Long.parseLong(fields[12]);
          long used = ticks - ticksSeen.getOrDefault(thread, 0L);
          ticksSeen.put(thread, ticks);
          all += used;
          if (stat.contains("CompilerThre")) compilers += used;
        } catch (IOException error) {
          // The thread has ended.
        }
      }
    }
    return (double) compilers / all;
  }
}
