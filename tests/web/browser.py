"""Controls Debian's Chromium through Selenium and chromedriver."""

import base64
import contextlib
import shutil

try:
    from selenium import webdriver
    from selenium.webdriver.chrome.service import Service
except ImportError:
    webdriver = None

PROGRAMS = ("chromium", "chromedriver")


def describe_missing_browser():
    """Returns a message that names the missing browser packages, or None if all are installed."""
    absent = [program for program in PROGRAMS if shutil.which(program) is None] + ([] if webdriver else ["python3-selenium"])
    return f"{', '.join(absent)} missing: sudo tests/install browser" if absent else None


@contextlib.contextmanager
def start_browser():
    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium")
    for argument in ("headless=new", "no-sandbox", "disable-gpu", "disable-dev-shm-usage", "disable-background-networking", "no-first-run",
                     "hide-scrollbars"):  # fmt: skip
        options.add_argument(f"--{argument}")
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    chrome = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
    try:
        chrome.set_script_timeout(60)
        yield chrome
    finally:
        chrome.quit()


def set_viewport(chrome, width=1280, height=900, dark=False):
    """Sets the window size and the preferred colour scheme. A width below 500 emulates a phone."""
    phone = width < 500
    size = {"width": width, "height": height, "deviceScaleFactor": 2 if phone else 1, "mobile": phone}
    colours = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
    chrome.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", size)
    chrome.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [colours]})


def save_screenshot(chrome, path, width, height=None, scale=1):
    """Saves a PNG screenshot of the whole page, or of its first `height` pixels."""
    height = height or chrome.execute_script("return document.documentElement.scrollHeight")
    clip = {"x": 0, "y": 0, "width": width, "height": height, "scale": scale}
    shot = chrome.execute_cdp_cmd("Page.captureScreenshot", {"captureBeyondViewport": True, "clip": clip})
    path.write_bytes(base64.b64decode(shot["data"]))
