package runner;

import java.io.File;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.nio.file.Files;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyPairGeneratorSpi;
import java.security.Provider;
import java.security.SecureRandom;
import java.security.Security;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Serves RSA keys from a directory, which it fills on demand. A TLS test needs up to twenty keys,
 * and generating them costs ten times as much as the test. Within a test no key is served twice.
 */
public final class KeyPool extends KeyPairGeneratorSpi {
	private static final File DIRECTORY = new File(System.getProperty("keys.dir"));
	private static final AtomicInteger SERVED = new AtomicInteger();

	private int bits = 2048;

	static void install() {
		var provider = new Provider("KeyPool", "1", "reused RSA keys") {
			private static final long serialVersionUID = 1;
		};

		provider.put("KeyPairGenerator.RSA", KeyPool.class.getName());
		Security.insertProviderAt(provider, 1);
	}

	static void rewind() {
		SERVED.set(0);
	}

	@Override
	public void initialize(int keyBits, SecureRandom random) {
		bits = keyBits;
	}

	@Override
	public KeyPair generateKeyPair() {
		var file = new File(DIRECTORY, bits + "-" + SERVED.getAndIncrement());

		try {
			if (!file.exists()) {
				generate(file);
			}
			try (var in = new ObjectInputStream(new FileInputStream(file))) {
				return (KeyPair) in.readObject();
			}
		} catch (IOException | GeneralSecurityException | ClassNotFoundException e) {
			throw new IllegalStateException(e);
		}
	}

	/** Other workers share the directory, so the file appears atomically. */
	private void generate(File file) throws IOException, GeneralSecurityException {
		KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA", "SunRsaSign");
		File temporary = File.createTempFile("key", null, DIRECTORY);

		generator.initialize(bits);
		try (var out = new ObjectOutputStream(new FileOutputStream(temporary))) {
			out.writeObject(generator.generateKeyPair());
		}
		Files.move(temporary.toPath(), file.toPath(), StandardCopyOption.ATOMIC_MOVE);
	}
}
